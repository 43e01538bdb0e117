package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// inClusterGateway is the gateway's Service.
const inClusterGateway = "http://sandbox-gateway.sandbox-system:8080"

// gatewayURL has nothing that a shell would expand.
var gatewayURL = regexp.MustCompile(`^https?://[\w.:\[\]-]+(/[\w./-]*)?$`)

type keyCreateOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	name, gateway string
	expires       time.Duration
	allUsers      bool
	domain        preview.Domain
}

func newKeyCreateCommand(f *cli.Factory) *cobra.Command {
	o := &keyCreateOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "create [RUNTIME]",
		Short:             "Create a key that gives access to the sandboxes of a runtime, and print it once",
		Example:           `  eval "$(kubectl sandbox key create my-agent --name ci --expires 720h)"`,
		Args:              cli.Arguments(0, 1),
		ValidArgsFunction: f.Complete(lookup.RuntimeNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.name, "name", "",
		"The name under which the key is listed and revoked; by default a random one")
	cmd.Flags().DurationVar(&o.expires, "expires", 0,
		"How long the key is valid, such as 720h; by default it never expires")
	cmd.Flags().BoolVar(&o.allUsers, "all-users", false, "Let the key use sandboxes that are signed in as any user; "+
		"needs the verb acquire-for-all-users on the runtime")
	cmd.Flags().StringVar(&o.gateway, "gateway", os.Getenv("OMNIA_SANDBOX_GATEWAY"),
		"The `URL` at which programs reach the gateway; by default that of its Ingress, or else of its Service")
	cmd.Flags().Var(&o.domain, "domain", "The gateway's --preview-domain, to print as E2B_DOMAIN in place of the URLs")
	cmd.MarkFlagsMutuallyExclusive("gateway", "domain")
	return cmd
}

func (o *keyCreateOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	switch {
	case o.expires < 0:
		return errors.New("--expires is negative: give a duration such as 720h, or leave it out")
	case o.gateway != "" && !gatewayURL.MatchString(o.gateway):
		return fmt.Errorf("--gateway is %q: write a URL such as https://sandboxes.example.com", o.gateway)
	case o.domain.Scheme == "http":
		return errors.New("--domain begins with http://, but E2B's SDKs reach a domain only by TLS: use --gateway")
	}
	runtime, err := lookup.Runtime(ctx, o.cluster, append(args, "")[0])
	if err != nil {
		return err
	}
	if o.name == "" {
		o.name = "key-" + rand.String(5)
	}
	text := callertoken.Key{Namespace: o.cluster.Namespace, Name: o.name, Runtime: runtime}.New()
	key := &v1alpha1.SandboxKey{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.cluster.Namespace, Name: o.name},
		Spec: v1alpha1.SandboxKeySpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: runtime},
			Hash:            callertoken.HashKey(text),
		},
	}
	key.Spec.AllUsers = o.allUsers
	if o.expires > 0 {
		key.Spec.ExpiresAt = &metav1.Time{Time: o.cluster.Clock.Now().Add(o.expires)}
	}
	if err := o.cluster.Objects.Create(ctx, key); err != nil {
		return err
	}
	fmt.Fprintf(o.ErrOut, "Created key %s for AgentRuntime %s. It is shown only this once.\n", o.name, runtime)
	if o.domain.Enabled() {
		fmt.Fprintln(o.Out, "unset E2B_API_URL E2B_SANDBOX_URL") // they would take precedence
		fmt.Fprintf(o.Out, "export E2B_DOMAIN=%s\nexport E2B_API_KEY=%s\n", o.domain.Host, text)
		return nil
	}
	if o.gateway == "" {
		o.gateway, o.domain = o.findGateway(ctx)
	}
	printE2BVariables(o.Out, strings.TrimSuffix(o.gateway, "/"), text, o.domain)
	return nil
}

// findGateway returns the URL and the wildcard domain of the gateway's Ingress, or the URL of its Service if it has no
// Ingress that the person may read.
func (o *keyCreateOptions) findGateway(ctx context.Context) (url string, domain preview.Domain) {
	ingress := &networkingv1.Ingress{}
	key := client.ObjectKey{Namespace: "sandbox-system", Name: "sandbox-gateway"}
	_ = o.cluster.Objects.Get(ctx, key, ingress) // it then has no rules
	for _, rule := range ingress.Spec.Rules {
		host := rule.Host
		if rest, isWildcard := strings.CutPrefix(host, "*."); isWildcard && domain.Set(rest) == nil {
			host = "api." + rest
		}
		if url == "" && gatewayURL.MatchString("https://"+host) {
			url = "https://" + host
		}
	}
	if url == "" {
		fmt.Fprintln(o.ErrOut, "These URLs work only inside the cluster. From outside, replace them with the "+
			"gateway's public URL, or pass --gateway next time.")
		url = inClusterGateway
	}
	return url, domain
}

// printE2BVariables always prints a domain, because the SDKs otherwise send some calls to E2B's own service.
func printE2BVariables(out io.Writer, url, key string, domain preview.Domain) {
	fmt.Fprintf(out, "export E2B_API_URL=%s\nexport E2B_SANDBOX_URL=%[1]s\nexport E2B_API_KEY=%s\n", url, key)
	fmt.Fprintf(out, "export E2B_DOMAIN=%s\n", cmp.Or(domain.Host, "localhost"))
}
