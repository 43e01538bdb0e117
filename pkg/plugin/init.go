package plugin

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"text/template"
	"time"

	"github.com/distribution/reference"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/discovery"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

//go:embed init.yaml.tmpl
var initTemplate string

const omniaHint = `This cluster has Omnia, so only the class is new. Add to the spec of your ToolRegistry:

  sandboxes:
    - name: shell
      classRef: {kind: SandboxClass, name: %s-shell}

and to the spec of the AgentRuntime that refers to it:

  sandbox:
    enabled: true

`

// registrationTime is how long kube-apiserver may take to list a group that was just installed.
const registrationTime = 5 * time.Second

// initOptions are the flags of init, and the data of its template.
type initOptions struct {
	Name, Image string
	HasOmnia    bool
	apply       bool
	timeout     time.Duration
}

func (p *plugin) initCommand() *cobra.Command {
	var o initOptions
	cmd := &cobra.Command{
		Use: "init", Short: "Print or apply what a namespace needs for its first sandbox", Args: arguments(0, 0),
		Example: "  kubectl sandbox init --image node:24-slim --apply\n  kubectl sandbox init >sandbox.yaml",
		RunE:    p.connected(func(cmd *cobra.Command, _ []string) error { return p.init(cmd, o) }),
	}
	cmd.Flags().StringVar(&o.Image, "image", "python:3.13-slim", "The image of the sandboxes")
	cmd.Flags().StringVar(&o.Name, "name", "my-agent", "The name of the AgentRuntime, after which the other objects are named")
	cmd.Flags().BoolVar(&o.apply, "apply", false, "Apply the objects, as soon as the server is available")
	timeoutFlag(cmd, &o.timeout)
	return cmd
}

func (p *plugin) init(cmd *cobra.Command, o initOptions) error {
	if _, err := reference.ParseNormalizedNamed(o.Image); err != nil {
		return fmt.Errorf("--image is %q: %w: write a name such as python:3.13-slim", o.Image, err)
	}
	if problems := validation.IsDNS1123Label(o.Name); len(problems) > 0 {
		return fmt.Errorf("--name is %q: %s", o.Name, problems[0])
	}
	if o.apply {
		if err := p.awaitServer(cmd.Context(), o.timeout); err != nil {
			return err
		}
	}
	if o.HasOmnia = p.hasOmnia(); o.HasOmnia {
		fmt.Fprintf(p.ErrOut, omniaHint, o.Name)
	}
	var objects bytes.Buffer
	if err := template.Must(template.New("init").Parse(initTemplate)).Execute(&objects, o); err != nil {
		return err
	}
	if !o.apply {
		_, err := objects.WriteTo(p.Out)
		return err
	}
	// Its own field manager, so that what somebody else has set is a conflict, and is not overwritten.
	return p.kubectl(cmd, &objects, "apply", "--server-side", "--field-manager=kubectl-sandbox", "--filename=-")
}

// hasOmnia says whether Omnia's group has other kinds than those of omnia-crds.yaml. Without a cluster, init prints what one without Omnia needs.
func (p *plugin) hasOmnia() bool {
	served, err := p.discovery.ServerResourcesForGroupVersion(omniav1alpha1.SchemeGroupVersion.String())
	return err == nil && slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool {
		return !p.objects.Scheme().Recognizes(omniav1alpha1.SchemeGroupVersion.WithKind(r.Kind))
	})
}

// awaitServer waits until kubectl can find the server's kinds, because init mostly follows the installation at once.
func (p *plugin) awaitServer(ctx context.Context, timeout time.Duration) error {
	progress, began := p.newProgress(), p.clock.Now()
	defer progress.show("")
	for {
		_, served, err := p.discovery.ServerGroupsAndResources()
		unavailable, partly := discovery.GroupDiscoveryFailedErrorGroups(err)
		has := func(group fmt.Stringer) bool {
			return slices.ContainsFunc(served, func(list *metav1.APIResourceList) bool {
				return list.GroupVersion == group.String() && len(list.APIResources) > 0
			})
		}
		switch waited := p.clock.Since(began); {
		case err != nil && !partly:
			return err
		case has(v1alpha1.SchemeGroupVersion) && has(omniav1alpha1.SchemeGroupVersion):
			return nil
		case unavailable[v1alpha1.SchemeGroupVersion] == nil && waited >= registrationTime:
			return errNotInstalled
		case waited >= timeout:
			return fmt.Errorf("the server is not available after %s: %s", timeout, checkServer)
		}
		progress.show("Waiting for the server to start (kubectl get pods -n sandbox-system)")
		if err := p.sleep(ctx, progressInterval); err != nil {
			return err
		}
	}
}
