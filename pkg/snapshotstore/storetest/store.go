// Package storetest runs a snapshot store for tests, with stand-ins for sandboxes and for the Kubernetes API. It also
// has the tests that every kind of storage must pass.
package storetest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
)

// The tokens that the stand-in for the Kubernetes API knows.
const (
	ServerToken        = "server"
	TenantToken        = "tenant"
	OtherAudienceToken = "other-audience"
	UnreviewableToken  = "unreviewable"
)

// Store is a running store, and a client with the server's token.
type Store struct {
	snapshotapi.Client
	StatusURL string
	// Stop shuts the store down, and waits for that. The end of the test calls it too.
	Stop func()
}

// Start runs a store with the options that configure sets.
func Start(t *testing.T, configure ...func(*snapshotstore.Options)) *Store {
	t.Helper()
	return StartOn(t.Context(), t, listen(t), configure...)
}

// StartOn is like Start, but takes orders on this listener, and also stops when ctx ends.
func StartOn(ctx context.Context, t *testing.T, orders net.Listener, configure ...func(*snapshotstore.Options)) *Store {
	t.Helper()
	options := snapshotstore.NewOptions()
	options.Kubeconfig = Kubeconfig(t)
	for _, change := range configure {
		change(options)
	}
	require.NoError(t, options.Validate())
	status := listen(t)
	log := textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(io.Discard)))
	if testing.Verbose() {
		log = klog.Background().WithName(t.Name())
	}
	ctx, cancel := context.WithCancel(klog.NewContext(ctx, log))
	ended := make(chan error, 1)
	go func() { ended <- options.Serve(ctx, orders, status) }()
	store := &Store{
		Client:    NewClient(t, orders.Addr().String(), ServerToken),
		StatusURL: "http://" + status.Addr().String(),
		Stop: sync.OnceFunc(func() {
			cancel()
			assert.NoError(t, waittest.Receive(t, ended))
		}),
	}
	t.Cleanup(store.Stop)
	return store
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return listener
}

// NewClient returns a client that shows this token.
func NewClient(t *testing.T, address, token string) snapshotapi.Client {
	t.Helper()
	return snapshotapi.Client{Address: address, TokenFile: writeFile(t, token)}
}

// Kubeconfig starts a Kubernetes API that only reviews tokens, and returns the path of a kubeconfig for it.
func Kubeconfig(t *testing.T) string {
	t.Helper()
	api := httptest.NewServer(http.HandlerFunc(reviewToken))
	waittest.CloseAtEnd(t, api)
	return writeFile(t, fmt.Sprintf(`{"clusters": [{"name": "c", "cluster": {"server": %q}}],
		"contexts": [{"name": "c", "context": {"cluster": "c"}}], "current-context": "c"}`, api.URL))
}

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func reviewToken(w http.ResponseWriter, r *http.Request) {
	var review authenticationv1.TokenReview
	body, _ := io.ReadAll(r.Body) // the decoder reports what is missing
	_, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, &review)
	if err != nil || review.Spec.Token == UnreviewableToken {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	review.Status.Authenticated = true
	review.Status.Audiences = []string{snapshotapi.Audience}
	review.Status.User.Username = "system:serviceaccount:sandbox-system:sandbox-apiserver"
	switch review.Spec.Token {
	case ServerToken:
	case TenantToken:
		review.Status.User.Username = "system:serviceaccount:team:sandbox-apiserver"
	case OtherAudienceToken:
		review.Status.Audiences = []string{"omnia-usage"}
	default:
		review.Status.Authenticated = false
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review)
}
