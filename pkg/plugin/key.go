package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
)

// inClusterGateway is the gateway's Service.
const inClusterGateway = "http://sandbox-gateway.sandbox-system:8080"

// gatewayURL has nothing that a shell would expand.
var gatewayURL = regexp.MustCompile(`^https?://[\w.:\[\]-]+(/[\w./-]*)?$`)

type keyOptions struct {
	name, gateway string
	expires       time.Duration
	allUsers      bool
}

func (p *plugin) keyCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "key", Short: "Create, list and revoke keys for programs outside the cluster, such as E2B's SDKs"}
	cmd.AddCommand(p.keyCreateCommand(), &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the keys of the namespace", Args: arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.kubectl(cmd, nil, "get", "sandboxkeys.sandbox.omnia")
		},
	}, &cobra.Command{
		Use: "revoke NAME...", Short: "Revoke keys, which stop working within ten seconds", Args: arguments(1, math.MaxInt),
		RunE: p.connected(func(cmd *cobra.Command, names []string) (err error) {
			for _, name := range names {
				err = errors.Join(err, p.revokeKey(cmd.Context(), name))
			}
			return err
		}),
	})
	return cmd
}

func (p *plugin) keyCreateCommand() *cobra.Command {
	var o keyOptions
	cmd := &cobra.Command{
		Use: "create [RUNTIME]", Short: "Create a key that gives access to the sandboxes of a runtime, and print it once",
		Example: `  eval "$(kubectl sandbox key create my-agent --name ci --expires 720h)"`,
		Args:    arguments(0, 1), ValidArgsFunction: p.complete(p.runtimeNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			return p.createKey(cmd.Context(), append(args, "")[0], o)
		}),
	}
	cmd.Flags().StringVar(&o.name, "name", "", "The name under which the key is listed and revoked; by default a random one")
	cmd.Flags().DurationVar(&o.expires, "expires", 0, "How long the key is valid, such as 720h; by default it never expires")
	cmd.Flags().BoolVar(&o.allUsers, "all-users", false, "Let the key use sandboxes that are signed in as any user; "+
		"needs the verb acquire-for-all-users on the runtime")
	cmd.Flags().StringVar(&o.gateway, "gateway", os.Getenv("OMNIA_SANDBOX_GATEWAY"),
		"The `URL` at which programs reach the gateway; by default that of its Ingress, or else of its Service")
	return cmd
}

func (p *plugin) createKey(ctx context.Context, runtime string, o keyOptions) (err error) {
	switch {
	case o.expires < 0:
		return errors.New("--expires is negative: give a duration such as 720h, or leave it out")
	case o.gateway != "" && !gatewayURL.MatchString(o.gateway):
		return fmt.Errorf("--gateway is %q: write a URL such as https://sandboxes.example.com", o.gateway)
	}
	if runtime, err = p.runtime(ctx, runtime); err != nil {
		return err
	}
	if o.name == "" {
		o.name = "key-" + rand.String(5)
	}
	text := callertoken.Key{Namespace: p.namespace, Name: o.name, Runtime: runtime}.New()
	key := &v1alpha1.SandboxKey{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: o.name},
		Spec:       v1alpha1.SandboxKeySpec{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: runtime}, Hash: callertoken.HashKey(text)},
	}
	key.Spec.AllUsers = o.allUsers
	if o.expires > 0 {
		key.Spec.ExpiresAt = &metav1.Time{Time: p.clock.Now().Add(o.expires)}
	}
	if err := p.objects.Create(ctx, key); err != nil {
		return err
	}
	fmt.Fprintf(p.ErrOut, "Created key %s for AgentRuntime %s. It is shown only this once.\n", o.name, runtime)
	if o.gateway == "" {
		o.gateway = p.findGateway(ctx)
	}
	p.printE2BVariables(strings.TrimSuffix(o.gateway, "/"), text)
	return nil
}

// findGateway returns the URL of the gateway's Ingress, or of its Service if it has none that the person may read.
func (p *plugin) findGateway(ctx context.Context) string {
	ingress := &networkingv1.Ingress{}
	if p.objects.Get(ctx, client.ObjectKey{Namespace: "sandbox-system", Name: "sandbox-gateway"}, ingress) == nil && len(ingress.Spec.Rules) > 0 {
		if url := "https://" + ingress.Spec.Rules[0].Host; gatewayURL.MatchString(url) {
			return url
		}
	}
	fmt.Fprintln(p.ErrOut, "These URLs work only inside the cluster. From outside, replace them with the gateway's public URL, or pass --gateway next time.")
	return inClusterGateway
}

func (p *plugin) printE2BVariables(url, key string) {
	fmt.Fprintf(p.Out, "export E2B_API_URL=%s\nexport E2B_SANDBOX_URL=%[1]s\nexport E2B_API_KEY=%s\n", url, key)
}

func (p *plugin) revokeKey(ctx context.Context, name string) error {
	if err := p.objects.Delete(ctx, &v1alpha1.SandboxKey{ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: name}}); err != nil {
		return err
	}
	fmt.Fprintf(p.Out, "key %s is revoked\n", name)
	return nil
}
