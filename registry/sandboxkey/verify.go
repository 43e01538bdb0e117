package sandboxkey

import (
	"context"
	"crypto/subtle"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
)

// Verified is a key that is valid now.
type Verified struct {
	Ref callertoken.KeyRef
	// User is the ServiceAccount of the key's runtime.
	User user.Info
	// AllUsers is the key's spec.allUsers.
	AllUsers bool
}

// Verify checks the text of a key. It returns nil if the key is wrong, has expired or was revoked.
func (r *REST) Verify(ctx context.Context, text string) (*Verified, error) {
	claimed, ok := callertoken.ReadKey(text)
	if !ok {
		return nil, nil
	}
	return r.verify(ctx, claimed.Namespace, claimed.Name, func(key *sandbox.SandboxKey) bool {
		sameHash := subtle.ConstantTimeCompare([]byte(key.Spec.Hash), []byte(callertoken.HashKey(text))) == 1
		return sameHash && key.Spec.AgentRuntimeRef.Name == claimed.Runtime
	})
}

// VerifyRef is Verify for the key that has issued a link.
func (r *REST) VerifyRef(ctx context.Context, namespace string, ref callertoken.KeyRef) (*Verified, error) {
	return r.verify(ctx, namespace, ref.Name, func(key *sandbox.SandboxKey) bool { return key.UID == ref.UID })
}

func (r *REST) verify(ctx context.Context, namespace, name string, matches func(*sandbox.SandboxKey) bool) (*Verified, error) {
	// etcd is read, because a cache that lags behind would keep a revoked key alive.
	obj, err := r.Get(request.WithNamespace(ctx, namespace), name, &metav1.GetOptions{})
	if err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	key := obj.(*sandbox.SandboxKey)
	expired := key.Spec.ExpiresAt != nil && !r.config.Clock.Now().Before(key.Spec.ExpiresAt.Time)
	if !matches(key) || expired || key.DeletionTimestamp != nil {
		return nil, nil
	}
	owner, err := r.config.Runtimes.AgentRuntime(ctx, namespace, key.Spec.AgentRuntimeRef.Name)
	if err != nil || owner.UID != key.Status.AgentRuntimeUID || owner.DeletionTimestamp != nil {
		return nil, client.IgnoreNotFound(err)
	}
	account, err := r.config.Runtimes.ServiceAccount(ctx, owner)
	if err != nil {
		return nil, err
	}
	return &Verified{
		Ref: callertoken.KeyRef{Name: key.Name, UID: key.UID},
		User: &user.DefaultInfo{
			Name:   serviceaccount.MakeUsername(namespace, account),
			Groups: append(serviceaccount.MakeGroupNames(namespace), user.AllAuthenticated),
		},
		AllUsers: key.Spec.AllUsers,
	}, nil
}
