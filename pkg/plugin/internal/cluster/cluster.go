// Package cluster connects the plugin to the cluster of the user's kubeconfig.
package cluster

import (
	"context"
	"errors"
	"io"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	// CallTimeout limits a call that waits for nothing but the server, such as a list or a deletion.
	CallTimeout = 30 * time.Second
	// CleanupTimeout bounds what is still done after an interrupt.
	CleanupTimeout = 15 * time.Second
)

// CheckServer is the advice for a server that does not respond.
const CheckServer = "see kubectl get pods -n sandbox-system, and kubectl describe apiservice v1alpha1.sandbox.omnia"

// ErrNotInstalled means that the cluster does not serve the kinds that the plugin needs.
var ErrNotInstalled = errors.New("this cluster lacks Omnia Sandboxes or Omnia's kinds: " +
	"apply install.yaml of a release, and without Omnia also omnia-crds.yaml")

// Client acts in one namespace, with the user's own credentials.
type Client struct {
	Namespace string
	Config    *rest.Config
	Objects   client.Client
	Actions   sandboxv1alpha1.SandboxV1alpha1Interface
	Discovery discovery.DiscoveryInterface
	Clock     clock.Clock
}

// Connect returns a Client for the cluster and namespace that kubectl's flags select. It sends no request.
func Connect(flags genericclioptions.RESTClientGetter, warnings io.Writer) (*Client, error) {
	config, err := flags.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	config.WarningHandler = rest.NewWarningWriter(warnings, rest.WarningWriterOptions{Deduplicate: true})

	c := &Client{Config: config, Clock: clock.RealClock{}}
	if c.Namespace, _, err = flags.ToRawKubeConfigLoader().Namespace(); err != nil {
		return nil, err
	}
	if c.Actions, err = sandboxv1alpha1.NewForConfig(config); err != nil {
		return nil, err
	}
	if c.Discovery, err = discovery.NewDiscoveryClientForConfig(config); err != nil {
		return nil, err
	}
	c.Objects, err = client.New(config, client.Options{Scheme: Scheme()})
	return c, err
}

// Scheme returns the kinds that the plugin reads and writes.
func Scheme() *runtime.Scheme {
	out := runtime.NewScheme()
	utilruntime.Must(errors.Join(scheme.AddToScheme(out), apiregistrationv1.AddToScheme(out), v1alpha1.AddToScheme(out),
		omniav1alpha1.AddToScheme(out)))
	return out
}

// In returns a copy of the Client for another namespace.
func (c *Client) In(namespace string) *Client {
	other := *c
	other.Namespace = namespace
	return &other
}

// Get reads an object in the Client's namespace.
func (c *Client) Get(ctx context.Context, name string, into client.Object) error {
	return c.Objects.Get(ctx, client.ObjectKey{Namespace: c.Namespace, Name: name}, into)
}

// May reports whether the person has a right.
func (c *Client) May(ctx context.Context, action authorizationv1.ResourceAttributes) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{
		Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &action},
	}
	err := c.Objects.Create(ctx, review)
	return review.Status.Allowed, err
}

// Sandboxes returns the Go client for sandboxes, whose calls wait for at most timeout.
func (c *Client) Sandboxes(timeout time.Duration) *sandboxclient.Client {
	sandboxes := sandboxclient.New(c.Actions, c.Namespace)
	sandboxes.Deadline = timeout
	sandboxes.DialTimeout = 0 // a terminal cannot dial a sandbox
	sandboxes.Clock = c.Clock
	return sandboxes
}

// Found returns a claim as the Go client's Sandbox.
func (c *Client) Found(claim *v1alpha1.SandboxClaim, timeout time.Duration) *sandboxclient.Sandbox {
	info := &v1alpha1.SandboxInfo{ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: claim.Spec.SessionID}
	return c.Sandboxes(timeout).Found(claim.RuntimeName(), info)
}
