package sweeper

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
)

// A 404 from Omnia's session-api alone does not prove that a session is absent, because it answers 404 when its store
// is down, too. The calls send no credentials, follow no redirect and read no session's content.

// Answer is what session-api says of a session.
type Answer int

const (
	// Unanswered comes with an error that says why.
	Unanswered Answer = iota
	// Held means that it has the session.
	Held
	// Unknowable means that no session of it can have such an id.
	Unknowable
	// Missing means that it is ready and does not have the session, but still has a witness: another session that it had earlier.
	Missing
	// Doubtful means that it is ready and does not have the session, but nothing shows that it can find any.
	Doubtful
)

func (a Answer) String() string {
	return [...]string{"Unanswered", "Held", "Unknowable", "Missing", "Doubtful"}[a]
}

const (
	requestTimeout = 5 * time.Second
	// maxWitnesses is per URL. There are several, because sessions end.
	maxWitnesses = 3
	maxURLs      = 4096
	sessionsPath = "/api/v1/sessions/"
)

// SessionAPI asks any number of session-apis. It is safe for concurrent use.
type SessionAPI struct {
	http *http.Client
	// witnesses maps a URL to the sessions that it last answered 200 for, the latest first. updating is held to replace such a list.
	witnesses *lru.Cache
	updating  sync.Mutex
}

// NewSessionAPI returns a Client that knows no witnesses yet.
func NewSessionAPI() *SessionAPI {
	return &SessionAPI{witnesses: lru.New(maxURLs), http: &http.Client{
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		// The default transport would use the environment's proxy, which knows no Service and could answer in its place.
		Transport: headerlimit.NewTransport(&http.Transport{
			IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		}),
	}}
}

// Ask asks the session-api at sessionURL for a session. There is an error if and only if the answer is Unanswered.
func (c *SessionAPI) Ask(ctx context.Context, sessionURL, id string) (Answer, error) {
	base := strings.TrimRight(sessionURL, "/")
	code, err := c.getSession(ctx, base, id)
	switch {
	case err != nil:
		return Unanswered, err
	case code == http.StatusOK:
		return Held, nil
	case code == http.StatusBadRequest:
		return Unknowable, nil
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return Unanswered, fmt.Errorf("session-api answered %d, and this server sends it no credentials: "+
			"delete the WorkspaceDirectories of ended sessions yourself", code)
	case code != http.StatusNotFound:
		return Unanswered, fmt.Errorf("session-api answered %d: check its log, and sessionURL in the Workspace's status.services", code)
	}
	if err := c.checkReady(ctx, base); err != nil {
		return Unanswered, err
	}
	for _, witness := range c.witnessesOf(base) {
		if code, err := c.getSession(ctx, base, witness); err == nil && code == http.StatusOK {
			return Missing, nil
		}
	}
	return Doubtful, nil
}

// checkReady asks /readyz, or /healthz if there is none. Omnia serves /readyz on a port that its Service leaves out. But that Service
// leads only to pods whose /readyz succeeds, so an answer of /healthz shows the same.
func (c *SessionAPI) checkReady(ctx context.Context, base string) error {
	code, err := c.get(ctx, base+"/readyz")
	if code == http.StatusNotFound {
		code, err = c.get(ctx, base+"/healthz")
	}
	if err == nil && code != http.StatusOK {
		return fmt.Errorf("session-api is not ready (status %d), so its 404 for the session proves nothing: check its log", code)
	}
	return err
}

// getSession returns the status for a session, and records whether the session can be a witness.
func (c *SessionAPI) getSession(ctx context.Context, base, id string) (int, error) {
	code, err := c.get(ctx, base+sessionsPath+url.PathEscape(id))
	c.updating.Lock()
	defer c.updating.Unlock()
	ids := slices.DeleteFunc(c.witnessesOf(base), func(witness string) bool { return witness == id })
	switch code {
	case http.StatusOK:
		c.witnesses.Add(base, append([]string{id}, ids[:min(len(ids), maxWitnesses-1)]...))
	case http.StatusNotFound:
		c.witnesses.Add(base, ids)
	}
	return code, err
}

func (c *SessionAPI) witnessesOf(base string) []string {
	value, _ := c.witnesses.Get(base)
	ids, _ := value.([]string)
	return slices.Clone(ids)
}

func (c *SessionAPI) get(ctx context.Context, address string) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return 0, fmt.Errorf("%w: correct sessionURL in the Workspace's status.services", err)
	}
	request.URL.User = nil
	response, err := c.http.Do(request)
	if err != nil {
		return 0, fmt.Errorf("asking session-api: %w: check that it runs and that this server may reach it", err)
	}
	_ = response.Body.Close()
	return response.StatusCode, nil
}
