// Package canary finds out from within a pod whether its NetworkPolicy is enforced. A canary is a port that accepts everybody's connections, and that the
// pod's policy does not allow: while the pod reaches it, it may reach anything. The package imports nothing of Kubernetes.
package canary

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// Timeout is how long a pod waits for its policy.
	Timeout = 30 * time.Second
	// silence is for how long a canary must be out of reach, and attempts is how often it is tried in that time. One attempt may fail by chance.
	silence  = time.Second
	attempts = 10
	// With a control, the attempts are spacing apart, and each gets the time of this many roundTrips.
	spacing    = 5 * time.Millisecond
	roundTrips = 4
	// openSpacing is the time between the attempts of AwaitOpen.
	openSpacing = 15 * time.Millisecond
	// controlTime is how soon a probe must reach a port that it may reach. Otherwise it could have missed the canary for the same reason.
	controlTime = 3 * time.Second
)

// CommandProbe is the command of sandbox-tools that runs Probe.
const CommandProbe = "probe"

// Enforcement says when a cluster enforces the NetworkPolicy of a new pod.
type Enforcement string

const (
	Unknown     Enforcement = "Unknown"
	Immediate   Enforcement = "Immediate"
	Late        Enforcement = "Late"
	NotEnforced Enforcement = "NotEnforced"
	// Bypassed means that pods have a route which their policy does not cover.
	Bypassed Enforcement = "Bypassed"
)

// Serve is a canary until the listener is closed.
func Serve(listener net.Listener) error {
	return AcceptEach(listener, func(conn net.Conn) { _ = conn.Close() })
}

// AcceptEach hands on each connection until the listener is closed.
func AcceptEach(listener net.Listener, serve func(net.Conn)) error {
	for {
		conn, err := listener.Accept()
		if _, ofSystem := errors.AsType[syscall.Errno](err); ofSystem { // such as too many open files
			time.Sleep(silence / attempts)
			continue
		}
		if err != nil {
			return err
		}
		serve(conn)
	}
}

// Port tries once whether a port accepts a connection.
type Port func(context.Context) bool

// At is the port at host:port.
func At(address string) Port {
	return func(ctx context.Context) bool {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
}

// within makes one attempt.
func (p Port) within(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return p(ctx)
}

// Reached tries the port for a second, and returns soon after it accepts. The attempts overlap, because one whose packet is dropped never ends.
func (p Port) Reached() bool {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var reached atomic.Bool
	for i := 0; i < attempts && !reached.Load(); i++ {
		go func() { reached.CompareAndSwap(false, p(ctx)) }()
		time.Sleep(silence / attempts)
	}
	return reached.Load()
}

// AwaitOpen returns as soon as the port accepts a connection, or after a second. It starts attempts in quick succession,
// because a network plugin may drop packets until it knows a new pod, and the kernel repeats one only after a second.
func (p Port) AwaitOpen() {
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	next := time.NewTicker(openSpacing)
	defer next.Stop()
	for ctx.Err() == nil {
		go func() {
			if p(ctx) {
				cancel()
			}
		}()
		select {
		case <-ctx.Done():
		case <-next.C:
		}
	}
}

// ErrReached says that a pod still reaches its canary.
var ErrReached = errors.New("it reaches a port that its NetworkPolicy does not allow")

// Judge returns nil if the ports are out of reach, without waiting a whole second. It makes as many attempts as Reached, and after each a round
// trip to the ports' host, which proves that packets pass at that moment. An attempt fails only if it takes several times as long as the slowest
// round trip.
func Judge(roundTrip func() error, ports ...Port) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var reached atomic.Bool
	var slowest time.Duration
	for range attempts {
		for _, port := range ports {
			go func() { reached.CompareAndSwap(false, port(ctx)) }()
		}
		began := time.Now()
		if err := roundTrip(); err != nil {
			return err
		}
		slowest = max(slowest, time.Since(began))
		time.Sleep(spacing)
		if reached.Load() {
			return ErrReached
		}
	}
	time.Sleep(min(roundTrips*slowest, silence))
	if err := roundTrip(); err != nil || !reached.Load() {
		return err
	}
	return ErrReached
}

// ReachedBeside is Reached, judged against a port of the same host that the pod may reach. While that one does not answer, it takes
// the whole second.
func (p Port) ReachedBeside(control Port) bool {
	err := Judge(func() error {
		if !control.within(context.Background(), silence) {
			return errNoControl
		}
		return nil
	}, p)
	if errors.Is(err, errNoControl) {
		return p.Reached()
	}
	return err != nil
}

var errNoControl = errors.New("the control address is not responding")

// Await waits until a canary is out of reach, and gives what was in the way last if that takes longer than Timeout. control reaches what runs beside the
// canary. It is called before and after, so that a canary that is merely away is not taken for one that is out of reach.
func Await(reached func() bool, control func() error) error {
	for deadline := time.Now().Add(Timeout); ; time.Sleep(silence / attempts) {
		err := control()
		if err == nil && reached() {
			err = ErrReached
		}
		if err == nil {
			err = control()
		}
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// Probe is the first thing that a new pod does, whose policy allows the control and not the canary.
func Probe(canary, control Port) Enforcement {
	for deadline := time.Now().Add(controlTime); time.Now().Before(deadline); {
		controlled := make(chan bool, 1)
		go func() { controlled <- control.Reached() }()
		switch reached, ofControl := canary.Reached(), <-controlled; {
		case reached && Await(canary.Reached, func() error { return nil }) != nil:
			return NotEnforced
		case reached:
			return Late
		case ofControl:
			return Immediate
		}
	}
	return Unknown
}
