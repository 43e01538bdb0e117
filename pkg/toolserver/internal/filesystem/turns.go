package filesystem

import (
	"io"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const (
	// maxTurns is how many goroutines work on files at once. Each takes a thread while the disk keeps it waiting, and at
	// the limit on processes there are only those of process.ReserveThreads.
	maxTurns = 4
	// maxTurn ends the turn of long work, or of a volume that hangs, so that it does not hold up the others.
	maxTurn = 5 * time.Second
)

var turns = make(chan struct{}, maxTurns)

// turn is the permission to work on files as a user. All work for a caller happens between awaitTurn and end, in one
// goroutine, because only that has the user's permissions.
type turn struct {
	user    *users.User
	restore func()
	release func()
	expiry  *time.Timer
}

func awaitTurn(user *users.User) *turn {
	turns <- struct{}{}
	release := sync.OnceFunc(func() { <-turns })
	expiry := time.AfterFunc(maxTurn, release)
	return &turn{user: user, restore: sync.OnceFunc(user.Assume()), release: release, expiry: expiry}
}

// Pause waits for the work on files that is under way, and holds up all further work until resume is called. Only
// one caller may use it at a time.
func Pause() (resume func()) {
	for range maxTurns {
		turns <- struct{}{}
	}
	return func() {
		for range maxTurns {
			<-turns
		}
	}
}

// end may be called more than once.
func (t *turn) end() {
	t.restore()
	t.expiry.Stop()
	t.release()
}

// pausing is a client's reader or writer. The turn is given up while it waits, so that a slow client holds up nobody.
type pausing struct {
	turn *turn
	io.Reader
	io.Writer
}

func (p pausing) Read(data []byte) (int, error)  { return p.pauseFor(p.Reader.Read, data) }
func (p pausing) Write(data []byte) (int, error) { return p.pauseFor(p.Writer.Write, data) }

func (p pausing) pauseFor(transfer func([]byte) (int, error), data []byte) (int, error) {
	p.turn.end()
	defer func() { *p.turn = *awaitTurn(p.turn.user) }()
	return transfer(data)
}
