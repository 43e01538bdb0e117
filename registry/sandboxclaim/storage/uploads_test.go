package storage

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

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// withUploads has a real store, in which an upload may take 3 MiB and the namespace 4.
func withUploads(t *testing.T) *world {
	w := newPermissiveWorld(t)
	store := storetest.Start(t, func(o *snapshotstore.Options) { o.Dir = t.TempDir() })
	w.config.Uploads.Store = func(context.Context) (snapshotapi.Client, error) { return store.Client, nil }
	w.config.Uploads.Limits = snapshotrules.SnapshotLimits{
		MaxBytes: 3 << 20, NamespaceBytes: 5 << 20, Timeout: 10 * time.Minute,
	}
	w.reconfigure()
	return w
}

// upload sends a body of unknown length, as the gateway does.
func upload(w *world, digit string, body io.Reader) error {
	responder := &errorResponder{}
	path := &sandbox.SandboxProxyOptions{Path: "/my-agent/" + strings.Repeat(digit, 64)}
	handler, err := w.Upload.Connect(w.agent(), anyClaim, path, responder)
	if err != nil {
		return err
	}
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/", io.NopCloser(body)))
	return responder.err
}

func zeros(count int) io.Reader { return bytes.NewReader(make([]byte, count)) }

func TestUpload_InProgress_CountsAgainstTheNamespace_UntilItFails(t *testing.T) {
	w := withUploads(t)
	body, sender := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- upload(w, "a", body) }()
	_, err := io.Copy(sender, zeros(3<<20))
	require.NoError(t, err)

	assert.ErrorContains(t, upload(w, "b", zeros(2<<20)), "--snapshot-namespace-size")

	require.NoError(t, sender.CloseWithError(io.ErrUnexpectedEOF))
	require.Error(t, waittest.Receive(t, ended))
	require.NoError(t, upload(w, "b", zeros(2<<20)))
	used, err := w.config.Snapshots.Bytes(w.agent())
	require.NoError(t, err)
	assert.EqualValues(t, 2<<20, used)
}

func TestUpload_FillsBothLimitsToTheByte(t *testing.T) {
	w := withUploads(t)
	assert.ErrorContains(t, upload(w, "a", zeros(3<<20+1)), ".dockerignore")
	assert.NoError(t, upload(w, "a", zeros(3<<20)))
	assert.NoError(t, upload(w, "b", zeros(1<<20)))
	assert.ErrorContains(t, upload(w, "c", zeros(1)), "--snapshot-namespace-size")
}
