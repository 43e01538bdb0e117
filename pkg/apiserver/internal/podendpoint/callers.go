package podendpoint

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
)

const (
	// reviewTTL is for how long a token is not reviewed again.
	reviewTTL = 10 * time.Second
	// A pod may send podRate requests a second. An address may have reviewRate tokens reviewed: the pods of a node may share one.
	podRate, reviewRate = 5, 20
	// gatewayRate is for the introspections of an account that is no sandbox's: a gateway asks at each call of each agent.
	gatewayRate = 200
	// burstSeconds is how many seconds' worth of either may come at once.
	burstSeconds = 4
	remembered   = 4096
)

// caller is a pod that has proved who it is. Without a name it is only a ServiceAccount, which may introspect and nothing else.
type caller struct {
	namespace, name string
	uid             types.UID
	// proxy is the egress proxy that it belongs to; empty if it belongs to none. Whoever can forge the label can mount the namespace's Secrets too.
	proxy string
	// sandbox is the Sandbox that it claims to belong to; empty if there is none.
	sandbox string
}

// connectionHolder is whose share the caller's connections count against. A namespace's proxies have their own, so that its agents cannot cost
// them a revocation.
func (c caller) connectionHolder() string {
	if c.proxy != "" {
		return c.namespace + "/proxies"
	}
	return c.namespace
}

type callers struct {
	host     kubernetes.Interface
	reviewed *expiring.LRUExpireCache // by the token's hash
	rates    fairshare.Rates          // by address, and by a pod's UID
}

func newCallers(host kubernetes.Interface) *callers {
	return &callers{host: host, reviewed: expiring.NewLRUExpireCache(remembered), rates: fairshare.NewRates(remembered)}
}

var (
	errNoPod   = errors.New("send a ServiceAccount token that is bound to your pod, and has the audience " + hostobjects.Audience)
	errTooFast = errors.New("too many requests: send at most five per second")
)

type callerKey struct{}

func callerOf(r *http.Request) caller { return r.Context().Value(callerKey{}).(caller) }

func (c *callers) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pod, err := c.identify(r)
		if err == nil {
			fairshare.Authenticated(r, pod.connectionHolder())
		}
		rate, introspects := podRate, r.URL.Path == broker.IntrospectPath
		if introspects && pod.sandbox == "" {
			rate = gatewayRate
		}
		switch {
		case errors.Is(err, errNoPod), err == nil && pod.name == "" && !introspects:
			http.Error(w, errNoPod.Error(), http.StatusUnauthorized)
		case errors.Is(err, errTooFast), err == nil && !c.inTime([2]any{pod.uid, rate}, rate):
			tooFast(w)
		case err != nil:
			klog.FromContext(r.Context()).V(2).Info("A pod's token could not be reviewed", "err", err)
			http.Error(w, "the token cannot be reviewed now: ask again", http.StatusServiceUnavailable)
		default:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, pod)))
		}
	})
}

// anybody serves what is public.
func (c *callers) anybody(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !c.inTime(fairshare.HostOf(r.RemoteAddr), reviewRate) {
			tooFast(w)
			return
		}
		next(w, r)
	}
}

func tooFast(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, errTooFast.Error(), http.StatusTooManyRequests)
}

func (c *callers) identify(r *http.Request) (caller, error) {
	token, found := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !found || token == "" {
		return caller{}, errNoPod
	}
	hash := sha256.Sum256([]byte(token))
	if known, ok := c.reviewed.Get(hash); ok {
		return known.(caller), nil
	}
	if !c.inTime(fairshare.HostOf(r.RemoteAddr), reviewRate) {
		return caller{}, errTooFast
	}
	pod, err := c.review(r.Context(), token)
	if err == nil {
		c.reviewed.Add(hash, pod, reviewTTL)
	}
	return pod, err
}

func (c *callers) review(ctx context.Context, token string) (caller, error) {
	review, err := c.host.AuthenticationV1().TokenReviews().Create(ctx, &authenticationv1.TokenReview{
		Spec: authenticationv1.TokenReviewSpec{Token: token, Audiences: []string{hostobjects.Audience}},
	}, metav1.CreateOptions{})
	if err != nil {
		return caller{}, err
	}
	status := &review.Status
	name, uid := status.User.Extra[serviceaccount.PodNameKey], status.User.Extra[serviceaccount.PodUIDKey]
	namespace, _, err := serviceaccount.SplitUsername(status.User.Username)
	if err != nil || !status.Authenticated || !slices.Contains(status.Audiences, hostobjects.Audience) {
		return caller{}, errNoPod
	}
	if len(name) != 1 || len(uid) != 1 {
		return caller{namespace: namespace, uid: types.UID(status.User.UID)}, nil
	}
	pod, err := c.host.CoreV1().Pods(namespace).Get(ctx, name[0], metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err), err == nil && string(pod.UID) != uid[0]:
		return caller{}, errNoPod
	case err != nil:
		return caller{}, err
	}
	return caller{namespace: namespace, name: pod.Name, uid: pod.UID, proxy: hostobjects.ProxyOf(pod), sandbox: hostobjects.SandboxName(pod)}, nil
}

func (c *callers) inTime(who any, perSecond int) bool {
	return c.rates.Allow(who, perSecond, perSecond*burstSeconds)
}
