package canary

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
)

const (
	// ExitNotIsolated is the exit code of a tool server whose gate has not opened.
	ExitNotIsolated = 78
	// ExitNoProxy is the exit code of a tool server that has waited in vain for its egress proxy.
	ExitNoProxy = 79
	// glance is how long a single attempt may take before the gate suspects that the policy is enforced.
	glance = 15 * time.Millisecond
)

// Hash is what a Gate knows of its control's secret.
func Hash(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// Gate holds a server in a pod back until the pod's NetworkPolicy is enforced. It keeps no state, so a restarted server waits again.
type Gate struct {
	Canary Port
	// Listen opens the server's port, at which a Control connects.
	Listen func() (net.Listener, error)
	// ControlHash is the Hash of the secret that a control must show.
	ControlHash string
}

// Await returns nil once the canary has been out of reach for a second, or for less by the judgement of a control. It returns ErrReached if that
// has not happened after Timeout.
//
// A network plugin leaves established connections alone, so a stranger who connected before it knew the pod could use the server later. Therefore the
// port stays closed while the canary answers, and no connection outlives Await.
func (g Gate) Await(ctx context.Context) error {
	for began := time.Now(); time.Since(began) < Timeout; {
		if !g.Canary.within(ctx, glance) {
			if err := g.confirm(ctx); !errors.Is(err, ErrReached) {
				return err
			}
		}
		if err := pauseSince(ctx, began); err != nil {
			return err
		}
	}
	return ErrReached
}

// pauseSince pauses between two tries. The longer they have failed, the longer the pause.
func pauseSince(ctx context.Context, began time.Time) error {
	return await.Timer(ctx, time.After(min(max(time.Since(began)/50, spacing), silence/attempts)))
}

// confirm returns the first verdict, of a second's attempts or of a control. Meanwhile it refuses every other request.
func (g Gate) confirm(ctx context.Context) error {
	listener, err := g.Listen()
	if err != nil {
		return err
	}
	ctx, decide := context.WithCancelCause(ctx)
	defer decide(nil)
	web := &http.Server{ReadHeaderTimeout: silence, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if Hash(r.Header.Get(secretHeader)) != g.ControlHash {
			w.Header().Set("Retry-After", "1")
			http.Error(w, "the sandbox is waiting for its NetworkPolicy to be enforced: call again", http.StatusServiceUnavailable)
			return
		}
		g.serveControl(ctx, w, At(r.Header.Get(canaryHeader)), decide)
	})}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = headerlimit.Serve(web, listener) // it ends when it is closed
	}()
	go func() {
		if g.Canary.Reached() {
			decide(ErrReached)
		} else {
			decide(errOutOfReach)
		}
	}()
	<-ctx.Done()
	_ = web.Close()
	<-served
	if verdict := context.Cause(ctx); !errors.Is(verdict, errOutOfReach) {
		return verdict
	}
	return nil
}

var errOutOfReach = errors.New("the canary is out of reach")

// serveControl takes over a control's connection, and judges against it the canary of its replica and the gate's own. If the connection breaks,
// there is no verdict.
func (g Gate) serveControl(ctx context.Context, w http.ResponseWriter, ofReplica Port, decide func(error)) {
	conn, from, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", controlProtocol); err != nil {
		return
	}
	err = Judge(func() error {
		if _, err := conn.Write([]byte{ping}); err != nil {
			return err
		}
		_, err := from.ReadByte()
		return err
	}, ofReplica, g.Canary)
	switch {
	case err == nil:
		decide(errOutOfReach)
	case errors.Is(err, ErrReached):
		decide(err)
	}
}
