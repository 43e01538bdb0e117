package snapshotstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// maxQuoteBytes is how much of a pod's own text an error includes.
const maxQuoteBytes = 1 << 10

// podTransport is used without an http.Client, so it follows no redirect. It has no proxy, and decompresses nothing.
var podTransport = headerlimit.NewTransport(&http.Transport{
	DialContext:            poduse.Presenting(dialPod),
	DisableKeepAlives:      true,
	DisableCompression:     true,
	MaxResponseHeaderBytes: 16 << 10,
	ExpectContinueTimeout:  30 * time.Second,
})

func dialPod(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return podConn{conn}, nil
}

// podConn leaves it to Read to report a broken connection. If a pod refuses an archive and hangs up, net/http would
// otherwise return the error of the next write instead of the refusal.
type podConn struct{ net.Conn }

func (c podConn) Write(data []byte) (int, error) {
	_, _ = c.Conn.Write(data)
	return len(data), nil
}

// podArchive is an archive as a pod sends it. It ends with io.EOF only if the pod has confirmed that it is complete.
type podArchive struct{ response *http.Response }

func getArchive(ctx context.Context, order snapshotapi.Take) (*podArchive, error) {
	query := url.Values{snapshotapi.RestartsParameter: {strconv.Itoa(int(order.Restarts))}}
	if order.Suspension != 0 {
		query.Set(snapshotapi.SuspensionParameter, strconv.FormatInt(order.Suspension, 10))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, order.Pod.URL(snapshotapi.ArchivePath, query), nil)
	if err != nil {
		return nil, err
	}
	response, err := callPod(order.Pod, request, http.StatusOK)
	if err != nil {
		return nil, err
	}
	return &podArchive{response}, nil
}

func (a *podArchive) Read(into []byte) (int, error) {
	n, err := a.response.Body.Read(into)
	if err == nil {
		return n, nil
	}
	if !errors.Is(err, io.EOF) {
		return n, connectionError("the connection to the sandbox broke", err)
	}
	switch result := a.response.Trailer.Get(snapshotapi.ResultTrailer); result {
	case snapshotapi.ResultComplete:
		return n, io.EOF
	case snapshotapi.ResultContinued:
		return n, snapshotapi.Errorf(snapshotapi.Interrupted, snapshotapi.ResultContinued)
	default:
		return n, snapshotapi.Errorf(snapshotapi.RefusedByPod, "the sandbox could not archive its files: %s",
			cmp.Or(quote(result), "it gave no reason"))
	}
}

func (a *podArchive) Close() error { return a.response.Body.Close() }

func putArchive(ctx context.Context, order snapshotapi.Restore, archive io.Reader) error {
	query := url.Values{snapshotapi.SnapshotParameter: {order.Key.UID}}
	if order.KeepVolumes {
		query.Set(snapshotapi.KeepVolumesParameter, "true")
	}
	if order.NoStart {
		query.Set(snapshotapi.NoStartParameter, "true")
	}
	target := order.Pod.URL(snapshotapi.ArchivePath, query)
	if order.Files != "" {
		target = order.Pod.URL(snapshotapi.BuildFilesPath, url.Values{snapshotapi.FilesParameter: {order.Files}})
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, target, archive)
	if err != nil {
		return err
	}
	request.ContentLength = order.Archive.Bytes
	// A pod that needs no archive answers at once. If the body were already on its way, the answer could be lost.
	request.Header.Set("Expect", "100-continue")
	request.Close = true
	response, err := callPod(order.Pod, request, http.StatusNoContent)
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	return nil
}

// callPod returns the response if it has the expected status.
func callPod(pod snapshotapi.Pod, request *http.Request, expected int) (*http.Response, error) {
	response, err := podTransport.RoundTrip(request.WithContext(poduse.WithID(request.Context(), pod.UseID)))
	if errors.Is(err, poduse.ErrRefused) {
		return nil, snapshotapi.Errorf(snapshotapi.Restarted, "%v", err)
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" {
		return nil, connectionError("the snapshot store cannot reach the sandbox", err)
	}
	if err != nil {
		return nil, connectionError("the connection to the sandbox broke", err)
	}
	if response.StatusCode == expected {
		return response, nil
	}
	defer func() { _ = response.Body.Close() }()
	return nil, refusal(response)
}

func refusal(response *http.Response) error {
	code := response.StatusCode
	var text []byte
	if code >= http.StatusBadRequest { // the body of a 101 is the connection itself, which no context would end
		text, _ = io.ReadAll(io.LimitReader(response.Body, maxQuoteBytes)) // the status says enough without it
	}
	reason := cmp.Or(quote(string(text)), "it gave no reason")
	switch {
	case code == http.StatusMisdirectedRequest:
		return snapshotapi.Errorf(snapshotapi.Interrupted, "another pod has taken the sandbox's address")
	case code == http.StatusPreconditionFailed:
		return snapshotapi.Errorf(snapshotapi.Restarted, "the sandbox's container has restarted")
	case code == http.StatusUnprocessableEntity:
		return snapshotapi.Errorf(snapshotapi.RefusedByPod, "the sandbox refused: %s", reason)
	case code == http.StatusConflict, code == http.StatusTooManyRequests, code >= http.StatusInternalServerError:
		return snapshotapi.Errorf(snapshotapi.Interrupted, "the sandbox answered with status %d: %s", code, reason)
	}
	return snapshotapi.Errorf(snapshotapi.RefusedByPod, "the sandbox answered with status %d: %s", code, reason)
}

// connectionError keeps the addresses in err out of the message, and has them only for the log.
func connectionError(message string, err error) error {
	return fmt.Errorf("%w: %s", snapshotapi.Errorf(snapshotapi.Interrupted, "%s", message), quote(err.Error()))
}

// quote makes one printable line of a pod's text. It allows more than jsoncall.Quote, because the text may name a file.
func quote(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), maxQuoteBytes)], "?")
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return strings.Join(words, " ")
}
