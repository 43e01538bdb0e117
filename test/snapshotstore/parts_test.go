package snapshotstore

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

const partSize = 5 << 20

// partNumber returns which part of storetest.Key a request uploads, or "".
func partNumber(r *http.Request) string {
	if !strings.HasSuffix(r.URL.Path, storetest.Key.UID) {
		return ""
	}
	return r.URL.Query().Get("partNumber")
}

func refuse(w http.ResponseWriter, r *http.Request, code string) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(http.StatusForbidden)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func partsOvertake(t *testing.T, s3 *seaweedFS) {
	lastStored := make(chan struct{})
	front := s3.through(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		switch partNumber(r) {
		case "1", "2", "3":
			select {
			case <-lastStored:
			case <-r.Context().Done():
			}
		case "6":
			defer close(lastStored)
		}
		if bytes.HasPrefix(body, []byte("<CompleteMultipartUpload")) {
			assert.Regexp(t, ">1<.*>2<.*>3<.*>4<.*>5<.*>6<", string(body), "AWS requires ascending part numbers")
		}
		server.ServeHTTP(w, r)
	})
	store := storetest.Start(t, s3.newFolder(t).Configure, front)
	content := storetest.Random(5*partSize + 1)
	store.MustTake(t, storetest.Key, content)
	store.MustRestore(t, storetest.Key, content)
}

func refusedPart(t *testing.T, s3 *seaweedFS) {
	front := s3.through(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if partNumber(r) == "2" {
			refuse(w, r, "QuotaExceeded")
			return
		}
		server.ServeHTTP(w, r)
	})
	// With one buffer, a take that fails to return it blocks the next.
	for _, buffers := range []int{1, 64} {
		storage := s3.newFolder(t)
		store := storetest.Start(t, storage.Configure, front,
			func(o *snapshotstore.Options) { o.MaxTransfers = buffers })
		dying := storetest.NewPod(t, storetest.SendsAndDies([]byte("x")))
		storetest.AssertCause(t, snapshotapi.Interrupted, store.TryTake(t, storetest.TakeOrder(storetest.Key, dying)))
		for _, size := range []int{partSize + 1, 2*partSize + 1, 8 * partSize} {
			pod := storetest.NewPod(t, storetest.Sends(storetest.Random(size)))
			storetest.AssertCause(t, snapshotapi.Full, store.TryTake(t, storetest.TakeOrder(storetest.Key, pod)))
			assert.Empty(t, storage.Contents(t))
		}
		store.MustTake(t, storetest.OtherKey, storetest.Random(storetest.Large))
	}
}

func hangingPart(t *testing.T, s3 *seaweedFS) {
	front := s3.through(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if partNumber(r) == "1" {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
			return
		}
		server.ServeHTTP(w, r)
	})
	storage := s3.newFolder(t)
	store := storetest.Start(t, storage.Configure, front)
	ended := store.BeginTake(t.Context(), t, storetest.Key, storetest.Large)
	require.NoError(t, store.Delete(waittest.Context(t), storetest.Key))
	storetest.AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, ended))
	assert.Empty(t, storage.Contents(t))
}
