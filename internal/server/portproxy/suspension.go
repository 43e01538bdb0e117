package portproxy

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// ReportFailedSuspension lets a sandbox continue after its suspension has failed. With a refusal, it stays stopped
// instead, and answers all calls but downloads with that text.
func ReportFailedSuspension(ctx context.Context, pod snapshotapi.Pod, suspension int64, refusal string) error {
	method := http.MethodPut
	if refusal == "" {
		method = http.MethodDelete
	}
	query := url.Values{snapshotapi.SuspensionParameter: {strconv.FormatInt(suspension, 10)}}
	ctx = poduse.WithID(ctx, pod.UseID)
	return send(ctx, method, pod.URL(snapshotapi.SuspensionPath, query), strings.NewReader(refusal))
}
