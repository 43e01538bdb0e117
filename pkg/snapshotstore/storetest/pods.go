package storetest

import (
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const sandboxUID = "7f3c1c0e-5b1d-4f0a-9d55-0c8a2b6e4d11"

// NewPod starts a stand-in for a tool server, whose handler gets the calls that name its sandbox.
func NewPod(t *testing.T, handler http.HandlerFunc) snapshotapi.Pod {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != snapshotapi.ArchivePath || r.URL.Query().Get(snapshotapi.SandboxParameter) != sandboxUID {
			w.WriteHeader(http.StatusMisdirectedRequest)
			return
		}
		handler(w, r)
	}))
	waittest.CloseAtEnd(t, server)
	return snapshotapi.Pod{Address: server.Listener.Addr().String(), Sandbox: sandboxUID}
}

// Random returns the content of an archive. The store never looks into one.
func Random(size int) []byte {
	content := make([]byte, size)
	_, _ = rand.Read(content) // it never fails
	return content
}

// Sends answers with a complete archive.
func Sends(content []byte) http.HandlerFunc {
	return SendsWithResult(content, snapshotapi.ResultComplete)
}

// SendsWithResult answers with an archive and this trailer.
func SendsWithResult(content []byte, result string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		send(w, content)
		w.Header().Set(snapshotapi.ResultTrailer, result)
	}
}

// SendsAndHangs answers with the beginning of an archive, until the store hangs up.
func SendsAndHangs(content []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		send(w, content)
		<-r.Context().Done()
	}
}

// SendsAndDies answers with the beginning of an archive, and closes the connection.
func SendsAndDies(content []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		send(w, content)
		panic(http.ErrAbortHandler)
	}
}

// send ignores errors, because the store may hang up.
func send(w http.ResponseWriter, content []byte) {
	w.Header().Set("Trailer", snapshotapi.ResultTrailer)
	_, _ = w.Write(content)
	_ = http.NewResponseController(w).Flush()
}

// Receives passes on as much of an archive as arrives, and accepts it if that is all.
func Receives(received chan<- []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		content, err := io.ReadAll(r.Body)
		received <- content
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}
