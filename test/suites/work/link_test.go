package work

import (
	"io"
	"net"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// link is a slow connection to the Kubernetes API, which can be cut.
type link struct {
	mu    sync.Mutex
	isCut bool
	open  []net.Conn
}

// delay is added to each piece of data, of at most 32 KiB.
const delay = 50 * time.Millisecond

type slowWriter struct{ io.Writer }

func (w slowWriter) Write(data []byte) (int, error) {
	<-time.After(delay)
	return w.Writer.Write(data)
}

// behindLink returns the same developer with a kubeconfig that leads through a new link.
func (d developer) behindLink() (developer, *link) {
	server, err := url.Parse(d.Does("kubectl config view -o jsonpath={..server}"))
	require.NoError(d.T, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(d.T, err)
	l := &link{}
	d.T.Cleanup(func() {
		_ = listener.Close()
		l.cut(true)
	})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l.relay(conn, server.Host)
		}
	}()
	kubeconfig := filepath.Join(d.T.TempDir(), "kubeconfig")
	d.Does(`cp "$KUBECONFIG" "$1"; kubectl --kubeconfig "$1" config set-cluster \
		$(kubectl config view -o jsonpath={.clusters[0].name}) --server "https://$2" --tls-server-name "$3"`,
		kubeconfig, listener.Addr().String(), server.Hostname())
	d.Kubeconfig = kubeconfig
	return d, l
}

func (l *link) relay(local net.Conn, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isCut {
		_ = local.Close()
		return
	}
	remote, err := net.Dial("tcp", address)
	if err != nil {
		_ = local.Close()
		return
	}
	l.open = append(l.open, local, remote)
	for from, to := range map[net.Conn]net.Conn{local: remote, remote: local} {
		go func() {
			_, _ = io.Copy(slowWriter{to}, from)
			_ = to.Close()
		}()
	}
}

// cut breaks all connections, and says whether new ones are refused.
func (l *link) cut(lasts bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut = lasts
	for _, conn := range l.open {
		_ = conn.Close()
	}
	l.open = nil
}

func survivesABadLink(d developer) {
	far, l := d.behindLink()
	term := far.opensTerminal("work -- bash --norc")
	term.answers(`bash-.*\$`, "echo waits-$?; until [ -e /tmp/go ]; do sleep 0.1; done; touch a; echo meanwhile-$?")
	term.sees("waits-0")
	l.cut(true)
	term.sees("Connecting again")
	d.inSandbox("touch /tmp/go")
	l.cut(false)
	term.answers("meanwhile-0", "exit")
	term.answers("Write these changes", "yes")
	term.sees("exit 0")
	assert.Equal(d.T, "?? a", d.status())

	// A script gets each byte once.
	cmd, first, rest := far.Begins(far.inShop("work -- seq 0 400000"))
	require.Equal(d.T, "0", first)
	var output []byte
	for range 3 {
		part := make([]byte, 400_000)
		_, err := io.ReadFull(rest, part)
		require.NoError(d.T, err)
		output = append(output, part...)
		l.cut(false)
	}
	last, err := io.ReadAll(rest)
	require.NoError(d.T, err)
	require.NoError(d.T, cmd.Wait())
	want := d.Does("seq 400000") + "\n"
	assert.True(d.T, want == string(append(output, last...)), "got %d of %d bytes", len(output)+len(last), len(want))
}
