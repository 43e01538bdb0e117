// Package console serves the page of kubectl sandbox ui. It acts with the person's own rights, so RBAC decides what is shown and what can be done.
//
// A GET never touches, resumes or keeps a sandbox. Whatever counts as use or changes something is a POST, which only a click sends.
// Names, logs, paths and diffs come from hostile sandboxes. They reach the browser only as text in html/template, under a strict
// Content-Security-Policy.
package console

import (
	"context"
	"crypto/rand"
	"html/template"
	"net/http"
	"sync/atomic"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Config is what a Console is built from.
type Config struct {
	// Namespace is the namespace to show; empty for all.
	Namespace string
	Objects   client.WithWatch
	Actions   sandboxv1alpha1.SandboxV1alpha1Interface
	Pods      corev1client.PodsGetter
	// Reach returns a transport to a port of a sandbox. Its requests must not count as use.
	Reach    func(sandbox *sandboxclient.Sandbox, port string) http.RoundTripper
	Commands Commands
	Clock    clock.Clock
}

// Commands is what the page shares with the plugin's other commands.
type Commands interface {
	// ClaimFacts and SessionFacts return what can be read. The error names the rest.
	ClaimFacts(context.Context, *v1alpha1.SandboxClaim) (explain.Facts, error)
	SessionFacts(context.Context, *v1alpha1.AgentSession) (explain.SessionFacts, error)
	// SandboxOf reads the Sandbox that a claim or a session names. It returns nil if there is none.
	SandboxOf(ctx context.Context, holder client.Object, name string) (*v1alpha1.Sandbox, error)
	// Retry replaces a Failed claim, and waits until the new one is Bound.
	Retry(context.Context, *v1alpha1.SandboxClaim) error
	// Link returns a preview link.
	Link(ctx context.Context, claim *v1alpha1.SandboxClaim, port string) (string, error)
	// May reports whether the person has a right.
	May(context.Context, authorizationv1.ResourceAttributes) (bool, error)
}

// Console is the page's handler.
type Console struct {
	Config
	// token is the first segment of every path. A cookie would not do: browsers send it to every port of the host, including one that is
	// forwarded to a sandbox.
	token     string
	oneTime   string
	opened    atomic.Bool
	routes    http.Handler
	templates *template.Template

	changes   *signal
	claims    *feed[*v1alpha1.SandboxClaim]
	sessions  *feed[*v1alpha1.AgentSession]
	pools     *feed[*v1alpha1.SandboxPool]
	versions  *feed[*v1alpha1.ProjectVersion]
	runtimes  *feed[*omniav1alpha1.AgentRuntime]
	snapshots *feed[*v1alpha1.SandboxSnapshot]

	rights, notices, reviews *cache.LRUExpireCache
}

// New returns a Console that follows the cluster until ctx ends.
func New(ctx context.Context, config Config) *Console {
	c := &Console{
		Config: config, token: rand.Text(), oneTime: rand.Text(), changes: newSignal(),
		rights:  cache.NewLRUExpireCacheWithClock(1000, config.Clock),
		notices: cache.NewLRUExpireCacheWithClock(100, config.Clock),
		reviews: cache.NewLRUExpireCacheWithClock(maxReviews, config.Clock),
	}
	c.claims = follow(ctx, c, "sandboxclaims", &v1alpha1.SandboxClaim{}, &v1alpha1.SandboxClaimList{})
	c.sessions = follow(ctx, c, "agentsessions", &v1alpha1.AgentSession{}, &v1alpha1.AgentSessionList{})
	c.pools = follow(ctx, c, "sandboxpools", &v1alpha1.SandboxPool{}, &v1alpha1.SandboxPoolList{})
	c.versions = follow(ctx, c, "projectversions", &v1alpha1.ProjectVersion{}, &v1alpha1.ProjectVersionList{})
	c.runtimes = follow(ctx, c, "agentruntimes", &omniav1alpha1.AgentRuntime{}, &omniav1alpha1.AgentRuntimeList{})
	c.snapshots = follow(ctx, c, "sandboxsnapshots", &v1alpha1.SandboxSnapshot{}, &v1alpha1.SandboxSnapshotList{})
	c.templates = c.parseTemplates()
	c.routes = http.StripPrefix("/"+c.token, c.newMux())
	return c
}

// Path returns the path of the overview. Whoever knows it can use the page.
func (c *Console) Path() string { return "/" + c.token + "/" }

// OneTimePath returns a path that leads to the overview once. It is for the browser's command line, which other users of the machine can read.
func (c *Console) OneTimePath() string { return "/" + c.oneTime }

func (c *Console) newMux() *http.ServeMux {
	const claim, session = "/sandboxes/{namespace}/{name}", "/sessions/{namespace}/{name}"
	mux := http.NewServeMux()
	mux.Handle("GET /static/", http.FileServerFS(static))
	mux.HandleFunc("GET /events", c.serveEvents)
	for pattern, load := range map[string]loader{
		"/{$}": c.overview, "/sandboxes": c.claimList, "/sessions": c.sessionList, "/projects": c.projects, "/reviews/{id}": c.showReview,
		claim: c.claimPage, claim + "/log": c.claimLog, claim + "/reached": c.reached, claim + "/processes": c.processes,
		claim + "/metrics": c.metrics, session: c.sessionPage, session + "/log": c.sessionLog,
		"/snapshots": c.snapshotList,
	} {
		mux.HandleFunc("GET "+pattern, c.show(load))
	}
	for pattern, do := range map[string]action{
		claim + "/release": c.onClaim(c.release), claim + "/retry": c.onClaim(c.retry), claim + "/suspend": c.onClaim(c.suspend),
		claim + "/link": c.onClaim(c.link), claim + "/review": c.onClaim(c.reviewClaim),
		session + "/suspend": c.onSession(c.setSuspend(true)), session + "/resume": c.onSession(c.setSuspend(false)),
		session + "/revoke":                   c.onSession(c.revoke),
		"/projects/{namespace}/{name}/{kind}": c.reviewVersion, "/reviews/{id}": c.submitReview,
	} {
		mux.HandleFunc("POST "+pattern, c.act(do))
	}
	return mux
}
