package sandboxclaim

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
	"github.com/altairalabs/omnia-sandboxes/pkg/waittest"
)

// withUploads has a real store, in which an upload may take 3 MiB and the namespace 4.
func withUploads(t *testing.T) *world {
	w := withBuilds(t)
	store := storetest.Start(t, func(o *snapshotstore.Options) { o.Dir = t.TempDir() })
	w.Upload.Store = func(context.Context) (snapshotapi.Client, error) { return store.Client, nil }
	w.Upload.Limits = lifecycle.SnapshotLimits{MaxBytes: 3 << 20, NamespaceBytes: 4 << 20, Timeout: 10 * time.Minute}
	return w
}

// upload sends a body of unknown length, as the gateway does.
func (w *world) upload(digit string, body io.Reader) error {
	owner, err := w.Upload.authorizeBuilds(w.agent(), "my-agent")
	if err != nil {
		return err
	}
	request := httptest.NewRequest(http.MethodPut, "/", io.NopCloser(body))
	return w.Upload.receive(w.agent(), owner, strings.Repeat(digit, 64), request)
}

func zeros(count int) io.Reader { return bytes.NewReader(make([]byte, count)) }

func TestUpload_InProgress_CountsAgainstTheNamespace_UntilItFails(t *testing.T) {
	w := withUploads(t)
	body, sender := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- w.upload("a", body) }()
	_, err := io.Copy(sender, zeros(3<<20))
	require.NoError(t, err)

	assert.ErrorContains(t, w.upload("b", zeros(2<<20)), "--snapshot-namespace-size")

	require.NoError(t, sender.CloseWithError(io.ErrUnexpectedEOF))
	require.Error(t, waittest.Receive(t, ended))
	require.NoError(t, w.upload("b", zeros(2<<20)))
	used, err := w.Upload.snapshots.Bytes(w.agent())
	require.NoError(t, err)
	assert.EqualValues(t, 2<<20, used)
}

func TestUpload_FillsBothLimitsToTheByte(t *testing.T) {
	w := withUploads(t)
	assert.ErrorContains(t, w.upload("a", zeros(3<<20+1)), ".dockerignore")
	assert.NoError(t, w.upload("a", zeros(3<<20)))
	assert.NoError(t, w.upload("b", zeros(1<<20)))
	assert.ErrorContains(t, w.upload("c", zeros(1)), "--snapshot-namespace-size")
}
