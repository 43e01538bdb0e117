package filesystem

import (
	"sync"
	"time"
)

const (
	// maxTurns is how many goroutines work on files at once. Each takes a thread while the disk keeps it waiting, and at
	// the limit on processes there are only those of process.ReserveThreads.
	maxTurns = 4
	// maxTurn ends the turn of long work, or of a volume that hangs, so that it does not hold up the others.
	maxTurn = 5 * time.Second
)

var turns = make(chan struct{}, maxTurns)

// AwaitTurn waits until the caller may work on files. end may be called more than once.
func AwaitTurn() (end func()) {
	turns <- struct{}{}
	release := sync.OnceFunc(func() { <-turns })
	expiry := time.AfterFunc(maxTurn, release)
	return func() {
		expiry.Stop()
		release()
	}
}
