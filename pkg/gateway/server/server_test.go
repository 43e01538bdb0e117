package server

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	certutil "k8s.io/client-go/util/cert"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
)

func TestReviewed_OnlyTokensForTheGateway(t *testing.T) {
	host := fake.NewClientset()
	host.PrependReactor("create", "tokenreviews", func(action clienttesting.Action) (bool, runtime.Object, error) {
		review := action.(clienttesting.CreateAction).GetObject().(*authenticationv1.TokenReview)
		token := review.Spec.Token
		review.Status = authenticationv1.TokenReviewStatus{Authenticated: token != "forged", User: authenticationv1.UserInfo{Username: token}, Audiences: review.Spec.Audiences}
		switch token {
		case "without audience":
			review.Status.Audiences = nil
		case "not reviewed":
			return true, review, apierrors.NewUnauthorized("the gateway's own token")
		}
		return true, review, nil
	})
	authenticate := reviewed(callertoken.NewReviewer(host.AuthenticationV1().TokenReviews(), reviewAge))
	for range 2 {
		for token, want := range map[string]string{"system:serviceaccount:team:a": "system:serviceaccounts:team", "ann": "ann", "": "", "forged": "", "without audience": ""} {
			name, err := authenticate(t.Context(), token)
			assert.Equal(t, want, name)
			assert.Equal(t, want == "", apierrors.IsUnauthorized(err), token)
		}
	}
	assert.Len(t, host.Actions(), 4, "answers are remembered")
	_, err := authenticate(t.Context(), "not reviewed")
	assert.True(t, err != nil && !apierrors.IsUnauthorized(err), "it is not the caller's fault: %v", err)
}

// options are those of a gateway whose Kubernetes API does not answer.
func options(t *testing.T, args ...string) *Options {
	o, flags, kubeconfig := &Options{}, flag.NewFlagSet("", flag.ContinueOnError), filepath.Join(t.TempDir(), "config")
	require.NoError(t, os.WriteFile(kubeconfig, []byte(`{"clusters":[{"name":"c","cluster":{"server":"http://127.0.0.1:1"}}],
		"contexts":[{"name":"c","context":{"cluster":"c"}}],"current-context":"c"}`), 0o600))
	o.AddFlags(flags)
	require.NoError(t, flags.Parse(append([]string{"--kubeconfig", kubeconfig}, args...)))
	return o
}

func TestRun_BadFlags_AreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"--wait=0": "--wait", "--max-calls=0": "--max-calls", "--tls-key-file=k": "give both", "--kubeconfig=none": "give --kubeconfig",
		"--tls-key-file=k --tls-cert-file=c": "reading --tls-cert-file", "--addr=nowhere --status-addr=127.0.0.1:0": "nowhere",
	} {
		assert.ErrorContains(t, options(t, strings.Fields(args)...).Run(t.Context()), want)
	}
}

func TestRun_ServesTLS_AndIsNotReadyWithoutTheAPI(t *testing.T) {
	cert, key, err := certutil.GenerateSelfSignedCertKey("127.0.0.23", nil, nil)
	file, roots := filepath.Join(t.TempDir(), "pem"), x509.NewCertPool()
	require.NoError(t, errors.Join(err, os.WriteFile(file, slices.Concat(cert, key), 0o600)))
	roots.AppendCertsFromPEM(cert)
	o := options(t, "--tls-cert-file", file, "--tls-key-file", file)
	for _, address := range []*string{&o.Addr, &o.StatusAddr} {
		free, err := net.Listen("tcp", "127.0.0.23:0") // an address that no other test takes ports of
		require.NoError(t, err)
		*address = free.Addr().String()
		require.NoError(t, free.Close())
	}
	ended := make(chan error)
	go func() { ended <- o.Run(t.Context()) }()
	t.Cleanup(func() { assert.NoError(t, waittest.Receive(t, ended)) })
	client, status := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}, "http://"+o.StatusAddr
	for url, code := range map[string]int{"https://" + o.Addr + "/mcp/a/b/c": 401, status + "/healthz": 200, status + "/readyz": 503, status + "/metrics": 200} {
		assert.Eventually(t, func() bool {
			answer, err := client.Get(url)
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == code
		}, waittest.Patience, 10*time.Millisecond, url)
	}
}

func TestIdleConnection_OutlastsThatOfALoadBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := bufconn.Listen(1 << 10)
		web := newWebServer(http.NotFoundHandler())
		go func() { _ = web.Serve(listener) }()
		defer func() { _ = web.Close() }()
		conn, err := listener.Dial()
		require.NoError(t, err)
		responses := bufio.NewReader(conn)
		for range 2 {
			fmt.Fprint(conn, "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n")
			_, err := http.ReadResponse(responses, &http.Request{Method: http.MethodHead})
			require.NoError(t, err)
			time.Sleep(620 * time.Second) // on the bubble's clock; Google's load balancers keep a connection for 600
		}
	})
}

func TestShutdown_ServesAKeptConnectionOnceMore_AndLetsAStreamFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time.Sleep moves the bubble's clock
		listener := bufconn.Listen(1 << 10)
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/stream" {
				assert.NoError(t, http.NewResponseController(w).Flush())
				time.Sleep(drainTimeout - time.Second)
				fmt.Fprint(w, "finished: ", r.Context().Err())
			}
		})
		ctx, terminate := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- serveAndDrain(ctx, handler, listener) }()
		get := func(conn net.Conn, path string) *http.Response {
			fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path)
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			require.NoError(t, err)
			return response
		}
		kept, err := listener.Dial()
		require.NoError(t, err)
		streaming, err := listener.Dial()
		require.NoError(t, err)
		stream := get(streaming, "/stream")
		assert.False(t, get(kept, "/").Close)

		terminate()
		time.Sleep(2 * time.Second)
		assert.True(t, get(kept, "/").Close)
		body, err := io.ReadAll(stream.Body)
		require.NoError(t, err)
		assert.Equal(t, "finished: <nil>", string(body))
		assert.NoError(t, <-ended)
	})
}

func TestStream_LastsForHours_AndBreaksVisiblyAtAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time.Sleep moves the bubble's clock
		listener := bufconn.Listen(1 << 10)
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			time.Sleep(4 * time.Hour)
			fmt.Fprint(w, "cancelled: ", r.Context().Err())
			assert.NoError(t, http.NewResponseController(w).Flush())
			<-r.Context().Done()
		})
		ctx, terminate := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- serveAndDrain(ctx, handler, listener) }()
		conn, err := listener.Dial()
		require.NoError(t, err)
		fmt.Fprint(conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}")
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)

		terminate()

		body, err := io.ReadAll(response.Body)
		assert.Equal(t, "cancelled: <nil>", string(body))
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		assert.NoError(t, <-ended)
	})
}
