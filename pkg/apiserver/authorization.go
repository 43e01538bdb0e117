package apiserver

import (
	"context"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/apiserver/pkg/authorization/path"
	"k8s.io/apiserver/pkg/authorization/union"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// authorizer asks the host cluster what a caller may do, as the generic server's authorizer does, but without its limit of 200 requests a second.
// That limit is one for all callers, so that one of them could delay the others. The host cluster limits the server's requests by itself. Callers
// without credentials may only ask whether the server is healthy, so that they cannot have the host asked about them.
func (o *Options) authorizer() (authorizer.Authorizer, error) {
	options := o.Generic.Authorization
	host, err := clientcmd.BuildConfigFromFlags("", options.RemoteKubeConfigFile)
	if err != nil {
		return nil, fmt.Errorf("reading --authorization-kubeconfig: %w", err)
	}
	host.QPS, host.Timeout = -1, options.ClientTimeout
	client, err := authorizationclient.NewForConfig(host)
	if err != nil {
		return nil, fmt.Errorf("connecting to the host cluster for authorization: %w", err)
	}
	paths, err := path.NewAuthorizer(options.AlwaysAllowPaths)
	if err != nil {
		return nil, fmt.Errorf("reading --authorization-always-allow-paths: %w", err)
	}
	asked, err := askHost(authorizerfactory.DelegatingAuthorizerConfig{
		SubjectAccessReviewClient: client, AllowCacheTTL: options.AllowCacheTTL, DenyCacheTTL: options.DenyCacheTTL, WebhookRetryBackoff: options.WebhookRetryBackoff,
	})
	if err != nil {
		return nil, fmt.Errorf("building the authorizer: %w", err)
	}
	anonymous := authorizer.AuthorizerFunc(func(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		if a.GetUser().GetName() == user.Anonymous {
			return authorizer.DecisionDeny, "authenticate first", nil
		}
		return authorizer.DecisionNoOpinion, "", nil
	})
	return union.New(
		union.NamedAuthorizer{AuthorizerName: "always-allow-groups", Authorizer: authorizerfactory.NewPrivilegedGroups(options.AlwaysAllowGroups...)},
		union.NamedAuthorizer{AuthorizerName: "always-allow-paths", Authorizer: paths},
		union.NamedAuthorizer{AuthorizerName: "anonymous", Authorizer: anonymous},
		union.NamedAuthorizer{AuthorizerName: "host", Authorizer: asked},
	)
}

// askHost returns an authorizer with two caches. That for the gateway's requests forgets sooner, because the gateway reuses their answers.
func askHost(config authorizerfactory.DelegatingAuthorizerConfig) (authorizer.AuthorizerFunc, error) {
	cached, err := config.New()
	if err != nil {
		return nil, err
	}
	config.AllowCacheTTL = min(config.AllowCacheTTL, renewals.MaxReviewAge)
	briefly, err := config.New()
	if err != nil {
		return nil, err
	}
	ordinary, forGateway := askOnce(cached), askOnce(briefly)
	return func(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		if access.IsByGateway(ctx) {
			return forGateway(ctx, a)
		}
		return ordinary(ctx, a)
	}, nil
}

// askOnce has a request wait while a like one asks the host, so that it finds the answer in the cache. Otherwise each call of a burst would ask, because
// the cache is empty until the first answer. Every request gets its answer from cached itself: none is given that of another, nor its error.
func askOnce(cached authorizer.Authorizer) authorizer.AuthorizerFunc {
	var asking sync.Map // of each question to a channel that is closed when it is answered
	return func(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		asked, answered := question(a), make(chan struct{})
		if first, waits := asking.LoadOrStore(asked, answered); waits {
			select {
			case <-first.(chan struct{}):
			case <-ctx.Done():
				return authorizer.DecisionNoOpinion, "", ctx.Err()
			}
		} else {
			defer close(answered)
			defer asking.Delete(asked)
		}
		return cached.Authorize(ctx, withoutSelectors{a})
	}
}

// question has what the host is asked about a request. The pods of one ServiceAccount differ in the user's extra.
func question(a authorizer.Attributes) string {
	caller := a.GetUser()
	return fmt.Sprintf("%q", []any{caller.GetName(), caller.GetUID(), caller.GetGroups(), caller.GetExtra(), a.GetVerb(), a.GetAPIGroup(), a.GetAPIVersion(),
		a.GetNamespace(), a.GetResource(), a.GetSubresource(), a.GetName(), a.GetPath()})
}

// withoutSelectors leaves out the selectors of a list. The host's answers are remembered by all attributes, and selectors may be long and always new.
type withoutSelectors struct{ authorizer.Attributes }

func (withoutSelectors) GetFieldSelector() (fields.Requirements, error) { return nil, nil }
func (withoutSelectors) GetLabelSelector() (labels.Requirements, error) { return nil, nil }
