package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var released = []string{"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubectl", "kubelet"}

// mirrorFolder is a mirror in which each program's content is its name.
func mirrorFolder(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	for _, program := range released {
		file := filepath.Join(folder, releaseFolder, program)
		writeFile(t, file, program)
		writeFile(t, file+".sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(program))))
	}
	return folder
}

// mirrorServer serves such a folder, but for one file, which the handler answers. Its URL holds a password. Until the
// test ends, the default transport leads to it through pipes, so that its timeouts can run on synctest's clock.
func mirrorServer(t *testing.T, file string, handler http.HandlerFunc) mirror {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir(mirrorFolder(t))))
	mux.Handle(path.Join("/", releaseFolder, file), handler)
	server := &http.Server{Handler: mux}
	original := http.DefaultTransport
	http.DefaultTransport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() { _ = server.Serve(&oneConnection{far}) }() // the connection is served after this has returned
		return near, nil
	}}
	t.Cleanup(func() {
		http.DefaultTransport = original
		assert.NoError(t, server.Close())
	})
	return mirrorAt(t, "http://user:secret@mirror.test")
}

// oneConnection is a listener that accepts a single connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

func (*oneConnection) Close() error   { return nil }
func (*oneConnection) Addr() net.Addr { return &net.UnixAddr{} }

// source describes a mirror: a server with a handler for one file, or else a location.
type source struct {
	file     string
	handler  http.HandlerFunc
	location string
}

// runWith runs a subtest with such a mirror, on a clock that advances only while all goroutines wait.
func runWith(t *testing.T, name string, s source, test func(*testing.T, mirror)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if s.handler == nil {
				test(t, mirrorAt(t, s.location))
			} else {
				test(t, mirrorServer(t, s.file, s.handler))
			}
		})
	})
}

func serving(file string, handler http.HandlerFunc) source {
	return source{file: file, handler: handler}
}

func mirrorAt(t *testing.T, location string) mirror {
	t.Helper()
	m, err := newMirror(location)
	require.NoError(t, err)
	return m
}

func answering(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// freshClone has this repository's tool modules and no binaries.
func freshClone(t *testing.T) layout {
	t.Helper()
	l := layout{root: t.TempDir()}
	hack, err := filepath.Abs("..")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(hack, filepath.Join(l.root, "hack")))
	require.NoError(t, os.MkdirAll(l.dir("bin"), 0o755))
	return l
}

func leftToBuild(t *testing.T, l layout, module string) (programs []string) {
	t.Helper()
	tools, err := l.outdatedTools(module)
	require.NoError(t, err)
	for _, tool := range tools {
		programs = append(programs, path.Base(tool))
	}
	return programs
}

func downloadFrom(ctx context.Context, l layout, m mirror) (said string, err error) {
	var out strings.Builder
	err = downloadKubernetes(ctx, l, &progress{out: &out}, m)
	return out.String(), err
}

func TestDownload_GoodMirror_OnlyTheOtherProgramsAreLeftToBuild(t *testing.T) {
	for name, s := range map[string]source{
		"a folder": {location: mirrorFolder(t)},
		"a checksum as sha256sum writes it": serving("kubelet.sha256",
			answering(fmt.Sprintf("%x  kubelet\n", sha256.Sum256([]byte("kubelet"))))),
		"a line that is slower than the timeout": serving("kubelet", func(w http.ResponseWriter, _ *http.Request) {
			pace := time.Tick(20 * time.Second)
			for _, letter := range "kubelet" {
				<-pace
				fmt.Fprintf(w, "%c", letter)
				assert.NoError(t, http.NewResponseController(w).Flush())
			}
		}),
	} {
		runWith(t, name, s, func(t *testing.T, m mirror) {
			l := freshClone(t)
			said, err := downloadFrom(t.Context(), l, m)
			require.NoError(t, err)
			assert.Regexp(t, "^downloading Kubernetes .* minutes", said)
			assert.NotContains(t, said, "secret")
			assert.Equal(t, []string{"etcd", "kube-router", "kwok"}, leftToBuild(t, l, kubernetesModule))
			for _, program := range released {
				content, err := os.ReadFile(l.bin(program))
				require.NoError(t, err)
				assert.Equal(t, program, string(content))
				info, err := os.Stat(l.bin(program))
				require.NoError(t, err)
				assert.NotZero(t, info.Mode()&0o100, "%s is executable", program)
			}
		})
	}
}

func TestDownload_Fails_NamedMirrorIsAnError_ReleaseServerMeansSource(t *testing.T) {
	for name, c := range map[string]struct {
		source source
		cause  string
	}{
		"wrong checksum":   {serving("kubelet", answering("forged")), "/kubelet has the checksum"},
		"missing program":  {serving("kubelet", http.NotFound), "/kubelet: 404 Not Found"},
		"missing checksum": {serving("kubelet.sha256", http.NotFound), "/kubelet.sha256: 404 Not Found"},
		"empty folder":     {source{location: t.TempDir()}, "/kube-apiserver.sha256: 404 Not Found"},
		"unknown scheme":   {source{location: "ftp://localhost"}, "unsupported protocol scheme"},
		"a login page":     {serving("kube-apiserver.sha256", answering("<html>")), "holds no SHA-256 checksum"},
		"hangs at the start": {serving("kube-apiserver.sha256", hanging),
			"/kube-apiserver.sha256: nothing arrived for 30s"},
		"hangs within a file": {serving("kubelet", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, "kube")
			assert.NoError(t, http.NewResponseController(w).Flush())
			hanging(w, r)
		}), "/kubelet: nothing arrived for 30s"},
	} {
		runWith(t, name, c.source, func(t *testing.T, m mirror) {
			l := freshClone(t)
			said, err := downloadFrom(t.Context(), l, m)
			require.ErrorContains(t, err, c.cause)
			assert.ErrorContains(t, err, "repair the mirror, or unset the variable")
			assert.NotContains(t, err.Error(), "secret")
			assert.NotContains(t, said, "from source")

			m.named = false
			said, err = downloadFrom(t.Context(), l, m)
			require.NoError(t, err)
			assert.Contains(t, said, c.cause)
			assert.Regexp(t, "from source: .* minutes", said)
			assert.Contains(t, leftToBuild(t, l, kubernetesModule), "kubelet")
			assert.NoFileExists(t, l.bin("kubelet.partial"))
		})
	}
}

func TestDownload_UpToDate_AsksNobody(t *testing.T) {
	l := freshClone(t)
	for _, program := range released {
		writeFile(t, l.bin(program), "built earlier")
	}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was asked for", r.URL) }))
	defer server.Close()
	said, err := downloadFrom(t.Context(), l, mirrorAt(t, server.URL))
	require.NoError(t, err)
	assert.Empty(t, said)
}

func TestDownload_Interrupted_DoesNotGoOnToBuild(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	m := mirrorServer(t, "kube-apiserver.sha256", hanging)
	m.named = false
	_, err := downloadFrom(ctx, freshClone(t), m)
	assert.ErrorIs(t, err, context.Canceled)
}

func TestNewMirror_NoneNamed_IsTheReleaseServer(t *testing.T) {
	m, err := newMirror("")
	require.NoError(t, err)
	assert.False(t, m.named)
	assert.Equal(t, "https://dl.k8s.io/release/"+kubernetesVersion+"/bin/linux/"+runtime.GOARCH+"/kubectl", m.url("kubectl").String())
}

func TestBuild_VariableIsNoURL_IsRefused(t *testing.T) {
	t.Setenv("KUBERNETES_BINARIES", "https://localhost:port")
	err := build(t.Context(), freshClone(t), &progress{out: t.Output()}, extras{})
	assert.ErrorContains(t, err, "invalid port")
	assert.ErrorContains(t, err, "KUBERNETES_BINARIES must be a URL or a folder")
}
