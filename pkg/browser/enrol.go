package browser

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
)

const (
	// startPatience is for how long the start page is tried again, and startTimeout how long one attempt may take.
	startPatience, startTimeout = time.Minute, 20 * time.Second
	startPause                  = time.Second
)

// The ends of an enrolment, beside the browser's.
var (
	errStored  = errors.New("the session is stored")
	errTimeUp  = errors.New("the time to sign in ran out before anybody pressed Done: enrol again")
	errStopped = errors.New("it was stopped before a session was stored: enrol again")
)

// enrolment is a browser in which a person signs in.
type enrolment struct {
	*Options
	tabs     *tabs
	identity agentapi.Identity
	// key is in the view's page, which must show it at its socket.
	key      string
	deadline time.Time
	// running ends with the enrolment, and its cause says how.
	running context.Context
	end     context.CancelCauseFunc
	storing sync.Mutex
	// viewers are the open pages, which learn how the enrolment has ended before the program exits.
	viewers sync.WaitGroup
}

func (o *Options) enrol(ctx context.Context) error {
	e := &enrolment{Options: o, key: rand.Text(), deadline: time.Now().Add(o.MaxDuration)}
	certificate, err := e.takeGrant()
	if err != nil {
		return fmt.Errorf("reading the grant: %w", err)
	}
	root, stop, err := startChromium(o.Chromium)
	if err != nil {
		return err
	}
	defer stop()
	e.running, e.end = context.WithCancelCause(context.Background())
	defer time.AfterFunc(time.Until(e.deadline), func() { e.endUnlessStored(errTimeUp) }).Stop()
	defer context.AfterFunc(ctx, func() { e.endUnlessStored(errStopped) })()
	defer context.AfterFunc(root, func() { e.endUnlessStored(errBrowserEnded) })()
	if e.tabs, err = newTabs(root, true, o.StartURL); err != nil {
		return fmt.Errorf("opening a tab: %w", err)
	}
	if err := e.openStartPage(); err != nil {
		return err
	}
	if err := e.serve(certificate); err != nil {
		return err
	}
	if cause := context.Cause(e.running); !errors.Is(cause, errStored) {
		return cause
	}
	log.Print(errStored)
	return nil
}

// takeGrant reads the token and the view's key, and deletes them before the browser starts. So a page that breaks out of the browser finds neither.
func (e *enrolment) takeGrant() (certificate tls.Certificate, err error) {
	if e.identity, err = agentapi.ReadIdentity(e.TokenFile); err != nil {
		return certificate, err
	}
	keyFile := filepath.Join(filepath.Dir(e.TokenFile), browsersession.ViewKeyFile)
	certificate, err = tls.LoadX509KeyPair(filepath.Join(filepath.Dir(e.TokenFile), browsersession.ViewCertificateFile), keyFile)
	return certificate, errors.Join(err, os.Remove(e.TokenFile), os.Remove(keyFile))
}

// endUnlessStored lets a session that is on its way be stored first.
func (e *enrolment) endUnlessStored(cause error) {
	e.storing.Lock()
	defer e.storing.Unlock()
	e.end(cause)
}

// openStartPage tries again after a failure of the network: a replica of the egress proxy may not know this pod yet.
func (e *enrolment) openStartPage() error {
	patience := time.Now().Add(startPatience)
	for attempts := 1; ; attempts++ {
		ctx, cancel := context.WithTimeout(e.tabs.current().ctx, startTimeout)
		result, err := chromedp.Call(ctx, page.Navigate, page.NavigateParams{URL: e.StartURL})
		if cancel(); err == nil && result.ErrorText == "" {
			return nil
		} else if err == nil {
			err = errors.New(result.ErrorText)
		}
		if await.Timer(e.running, time.After(startPause)) != nil || time.Now().After(patience) {
			return fmt.Errorf("opening the start URL failed after %d attempt(s): %w: check the Connection's hosts and caBundle, and the log of its egress proxy", attempts, err)
		}
	}
}

// serve serves until the enrolment ends. The view's port is closed until now, so the pod is ready only once there is something to see.
func (e *enrolment) serve(certificate tls.Certificate) error {
	view, ofView := tls.Listen("tcp", e.ViewAddr, keys.OnlyItself(certificate))
	probes, ofProbes := net.Listen("tcp", e.Addr)
	if err := errors.Join(ofView, ofProbes); err != nil {
		return fmt.Errorf("listening: %w", err)
	}
	log.Printf("the view waits at %s, until %s", view.Addr(), e.deadline.UTC().Format(time.RFC3339))
	group, ctx := errgroup.WithContext(e.running)
	group.Go(func() error { return serve(ctx, view, e.view()) })
	group.Go(func() error { return serve(ctx, probes, healthy()) })
	if err := group.Wait(); err != nil {
		return err
	}
	e.viewers.Wait()
	return nil
}

// store stores the session, and ends the enrolment. After an error the person may try again.
func (e *enrolment) store() error {
	e.storing.Lock()
	defer e.storing.Unlock()
	if cause := context.Cause(e.running); cause != nil {
		return cause
	}
	state, err := e.tabs.capture(list(e.StateDomains))
	if err != nil {
		return err
	}
	text, _ := json.Marshal(state) // it has only texts and numbers
	if len(text) > browsersession.MaxBytes {
		return errors.New("the site keeps more than 512 KiB in cookies and local storage, and no more can be stored")
	}
	_, err = browsersession.Call(context.Background(), e.identity, http.MethodPut, e.StateEndpoint, text)
	if refusal, refused := errors.AsType[*agentapi.Refusal](err); refused && refusal.Code != http.StatusConflict { // after 409, an answer was lost
		return errors.New(refusal.Message)
	} else if !refused && err != nil {
		return fmt.Errorf("the sandbox server does not answer: %w", err)
	}
	e.end(errStored)
	return nil
}
