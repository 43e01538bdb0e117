package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// The packages send commands and file calls as streams. These tests check that those get what a tool call gets.

const (
	run    = "/process.Process/Run"
	accept = "Omnia-Accept-Notice"
)

// runs plays the tool server's Run. The command prints the size of the request.
func runs(out http.ResponseWriter, r *http.Request) {
	size, _ := io.Copy(io.Discard, r.Body)
	out.Header().Set("Content-Type", connectStream)
	fmt.Fprint(out, envelope(`{"event":{"start":{"pid":7}}}`), envelope(fmt.Sprintf(`{"event":{"size":%d}}`, size)))
}

func (w *world) stream(method, url, body string, headers ...string) string {
	return w.send(method, url, body, append(headers, "X-Access-Token", sandboxToken)...)
}

// throughProxy makes the gateway the plugin's, and returns a token that it accepts. The sandbox plays the proxy too.
func (w *world) throughProxy() (token string) {
	var err error
	w.Reach, err = core.ByProxy(&rest.Config{Host: w.sandbox.URL})
	require.NoError(w.t, err)
	w.OwnSeal = &keys.Seal{}
	w.with(func() { w.anyToken = true })
	return sandboxGrant.Token(*w.OwnSeal, callertoken.Holder{})
}

func TestRun_WhileItsSandboxDoesNotListen_IsSentLater_WithItsWholeInput(t *testing.T) {
	for _, size := range []int{0, 100, 6 << 20} {
		w := streamsWorld(t, runs)
		w.with(func() {
			w.pod = "127.0.0.1:1"
			w.afterAcquire = func() { w.afterAcquire = func() { w.pod = w.sandbox.Listener.Addr().String() } }
		})
		assert.Contains(t, w.stream(http.MethodPost, run, strings.Repeat("x", size)), fmt.Sprintf(`"size":%d}`, size))
		assert.Equal(t, 2, w.acquires())
	}
}

func TestRun_ThatTheProxyCouldNotDeliver_IsSentAgain_UpToTheSizeOfAToolCall(t *testing.T) {
	for size, want := range map[int]string{100: `"size":100}`, 4 << 20: `"size":4194304}`, 4<<20 + 1: "^503 .*send it again"} {
		var tries atomic.Int32
		w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
			if tries.Add(1) == 1 {
				_, _ = io.Copy(io.Discard, r.Body)
				http.Error(out, `{"message":"not listening"}`, http.StatusConflict)
				return
			}
			runs(out, r)
		})
		assert.Regexp(t, want, w.send(http.MethodPost, run, strings.Repeat("x", size), "X-Access-Token", w.throughProxy()))
	}
}

// dialerFunc is a sandboxclient.Dialer.
type dialerFunc func(ctx context.Context, network, address string) (net.Conn, error)

func (f dialerFunc) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return f(ctx, network, address)
}

func TestRun_OfWhichAKeptConnectionTookNothing_WaitsForTheSandbox(t *testing.T) {
	w, broken := streamsWorld(t, runs), &atomic.Bool{}
	w.Reach = core.Directly(dialerFunc(func(ctx context.Context, network, address string) (net.Conn, error) {
		if broken.Swap(false) {
			return nil, syscall.ECONNREFUSED
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return breaksOnDemand{conn, broken}, err
	}))
	assert.Contains(t, w.stream(http.MethodPost, run, "one"), `"size":3}`)
	broken.Store(true)
	assert.Contains(t, w.stream(http.MethodPost, run, "again"), `"size":5}`)
}

func TestRun_ThatWasSent_IsNeverSentAgain(t *testing.T) {
	var begun atomic.Int32
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		if begun.Add(1) > 1 {
			panic(http.ErrAbortHandler)
		}
		runs(out, r)
	})
	w.stream(http.MethodPost, run, "its connection is kept")
	assert.Regexp(t, "^502 .*Interrupted", w.stream(http.MethodPost, run, "command"))
	assert.EqualValues(t, 2, begun.Load())
}

func TestDownload_ThatArrivedBeforeItsSandboxDied_IsNotSentToTheNextOne(t *testing.T) {
	var arrived atomic.Int32
	dead := &atomic.Bool{}
	w := streamsWorld(t, func(http.ResponseWriter, *http.Request) {
		if arrived.Add(1) == 2 {
			dead.Store(true)
			panic(http.ErrAbortHandler)
		}
	})
	w.Reach = core.Directly(dialerFunc(func(ctx context.Context, network, address string) (net.Conn, error) {
		if dead.Swap(false) {
			return nil, syscall.ECONNREFUSED
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	w.stream(http.MethodGet, "/archive", "")
	assert.Regexp(t, "^502 .*Interrupted", w.stream(http.MethodGet, "/archive", ""))
	assert.EqualValues(t, 2, arrived.Load())
}

func TestLoss_IsInTheFirstMessageOfOneRun_AndInEachMissingFileBefore(t *testing.T) {
	const missing = `{"code":"not_found","errno":"ENOENT","message":"no such file`
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == run:
			runs(out, r)
		case r.URL.Query().Has("exists"):
			fmt.Fprint(out, `{"message":"a file's content"}`)
		default:
			http.Error(out, missing+`"}`, http.StatusNotFound)
		}
	})
	w.with(func() {
		w.exists, w.reusableFor = true, 4
		w.disrupt(v1alpha1.ReasonEvicted)
	})
	for _, route := range []string{"GET /files", "POST /files", "GET /archive", "POST /filesystem.Filesystem/List"} {
		method, url, _ := strings.Cut(route, " ")
		assert.Contains(t, w.stream(method, url, "", accept, "1"), missing+" ("+evicted+`)"}`, route)
		assert.Contains(t, w.stream(method, url, ""), missing+`"}`, route)
		assert.NotContains(t, w.stream(method, url+"?exists", "", accept, "1"), evicted, route)
	}
	first := envelope(`{"event":{"start":{"pid":7}},"notice":"` + evicted + "\"}\n")
	assert.Contains(t, w.stream(http.MethodPost, run, "", accept, "1"), first+envelope(`{"event":{"size":0}}`))
	assert.NotContains(t, w.stream(http.MethodPost, run, "", accept, "1"), evicted)
	assert.Contains(t, w.stream(http.MethodGet, "/files", "", accept, "1"), missing+`"}`)
}

func TestRun_ItsCallerHangsUp_TheSandboxSeesThat(t *testing.T) {
	for _, way := range []string{"directly", "through the proxy"} {
		for _, size := range []int{100, 5 << 20} {
			t.Run(fmt.Sprint(way, " ", size), func(t *testing.T) {
				closed := make(chan struct{})
				w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
					runs(out, r)
					assert.NoError(t, http.NewResponseController(out).Flush())
					<-r.Context().Done()
					close(closed)
				})
				token := sandboxToken
				if way != "directly" {
					token = w.throughProxy()
				}
				answer, err := w.open(http.MethodPost, run, strings.Repeat("x", size), "X-Access-Token", token)
				require.NoError(t, err)
				require.NoError(t, answer.Body.Close())
				waittest.Receive(t, closed)
			})
		}
	}
}

func TestWrite_RefusedBeforeItsEnd_AClientThatSendsAllFirstGetsTheRefusal(t *testing.T) {
	const size = 16 << 20 // more than the kernel buffers
	w := streamsWorld(t, func(out http.ResponseWriter, _ *http.Request) { out.WriteHeader(http.StatusForbidden) })
	for token, want := range map[string]int{sandboxToken: http.StatusForbidden, "expired": http.StatusUnauthorized} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
		fmt.Fprintf(conn, "POST /files HTTP/1.1\r\nHost: a\r\nX-Access-Token: %s\r\nContent-Length: %d\r\n\r\n", token, size)
		_, err = conn.Write(make([]byte, size))
		require.NoError(t, err)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		assert.Equal(t, want, answer.StatusCode)
	}
}

// runTogether sends commands to a gateway with the default limits. None ends before all have begun.
func (w *world) runTogether(commands int) {
	var begun, ended sync.WaitGroup
	begun.Add(commands)
	w.with(func() {
		w.serves = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			begun.Done()
			begun.Wait()
			runs(out, r)
		})
	})
	gateway := w.Handler(nil, DefaultMaxCalls)
	for range commands {
		ended.Go(func() {
			request, response := httptest.NewRequest(http.MethodPost, run, strings.NewReader("x")), httptest.NewRecorder()
			request.Header.Set("X-Access-Token", sandboxToken)
			gateway.ServeHTTP(response, request)
			if !assert.Equal(w.t, http.StatusOK, response.Code, response.Body.String()) {
				begun.Done()
			}
		})
	}
	waittest.Call(w.t, ended.Wait)
}

func TestRun_FourHundredAtOnce_FitIntoTheDefaultLimits(t *testing.T) {
	w := streamsWorld(t, runs)
	w.with(func() { w.exists, w.reusableFor = true, 4 })
	w.runTogether(1)
	w.runTogether(400)
}

func TestRun_SeveralAtOnce_ReuseTheirConnections(t *testing.T) {
	w := streamsWorld(t, runs)
	w.runTogether(2)
	w.with(func() { w.asked = nil })
	w.runTogether(2)
	assert.NotContains(t, w.heard(), "findPod")
}

func TestStreams_AreCountedAsCalls(t *testing.T) {
	counted := func(reason string) float64 { return testutil.ToFloat64(core.Calls.WithLabelValues("stream", reason)) }
	for reason, change := range map[string]func(*world){
		"Answered":  func(*world) {},
		"Forbidden": func(w *world) { w.refusals["acquire"] = withoutRole },
		"Interrupted": func(w *world) {
			w.serves = http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
				out.Header().Set("Content-Length", "100")
				fmt.Fprint(out, "a part")
			})
		},
	} {
		w, before := streamsWorld(t, runs), counted(reason)
		w.with(func() { change(w) })
		w.stream(http.MethodPost, run, "")
		assert.Eventually(t, func() bool { return counted(reason) == before+1 }, patience, time.Millisecond, reason)
	}
}
