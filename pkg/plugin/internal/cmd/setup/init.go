package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/discovery"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// registrationTime is how long kube-apiserver may take to list a group that was just installed.
const registrationTime = 5 * time.Second

type initOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	name string
	// named has the values of the options that the command line names.
	named            values
	access           access
	volumes          volumeFlags
	noNetwork, apply bool
	timeout          time.Duration

	reader                *edit.Reader
	hasOmnia, classExists bool
}

// NewInitCommand returns the init command.
func NewInitCommand(f *cli.Factory) *cobra.Command {
	o := &initOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "init [NAME]",
		Short: "Create or change the objects that a namespace needs for its sandboxes",
		Long: "Create or change the objects that a namespace needs for its sandboxes. If they exist, only what you name\n" +
			"changes, and a switch such as --snapshots=false removes a feature. Without --apply, the objects are printed.",
		Args: cli.Arguments(0, 1),
		Example: "  kubectl sandbox init --image node:24-slim --apply\n" +
			"  kubectl sandbox init --allow packages.example.com --apply\n" +
			"  kubectl sandbox init --full-root --memory 4Gi --pool 3 --apply\n" +
			"  kubectl sandbox init evals --evaluations --internet --apply\n" +
			"  kubectl sandbox init --project shop --apply\n" +
			"  kubectl sandbox init --work --image registry.example.com/agents --api anthropic --apply <key.txt\n" +
			"  kubectl sandbox init >sandbox.yaml",
		RunE: f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.name, "name", "my-agent",
		"The name of the AgentRuntime, after which the other objects are named")
	cmd.Flags().BoolVar(&o.apply, "apply", false, "Apply the objects, as soon as the server is available")
	cli.TimeoutFlag(cmd, &o.timeout)

	var groups cli.FlagGroups
	for _, option := range options {
		option.addFlag(&groups)
	}
	network := groups.Named("Network")
	network.StringSliceVar(&o.access.hosts, "allow", nil,
		"Let sandboxes reach these `HOSTS` outside the cluster, separated by commas")
	network.BoolVar(&o.noNetwork, "no-network", false, "Confirm that the sandboxes of --evaluations get no network")
	o.access.addFlags(network)
	o.volumes.addFlags(groups.Named("Data volumes"))
	groups.AddTo(cmd)
	return cmd
}

func (o *initOptions) complete(cmd *cobra.Command, args []string) (err error) {
	o.named, err = namedValues(cmd.Flags())
	if err != nil {
		return err
	}
	isNamed := cmd.Flags().Changed("name")
	switch {
	case len(args) > 0 && isNamed:
		return errors.New("give the name either as an argument or as --name")
	case len(args) > 0:
		o.name = args[0]
	case o.named["work"] == on && !isNamed:
		o.name = "work" // the default of kubectl sandbox work
	}
	if problems := validation.IsDNS1123Label(o.name); len(problems) > 0 {
		return fmt.Errorf("--name is %q: %s", o.name, problems[0])
	}
	if err := o.access.check(); err != nil {
		return err
	}
	if err := o.volumes.parse(); err != nil {
		return err
	}
	if o.noNetwork && o.access.allowsAny() {
		return errors.New("--no-network cannot be combined with --internet, --allow or --tcp: give one of them")
	}
	if o.access.api.name != "" && o.access.api.secret == "" && !o.apply {
		return errors.New("--api needs --apply to store the key, which is never printed: add that, or --api-secret")
	}
	return nil
}

func (o *initOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	if err := o.complete(cmd, args); err != nil {
		return err
	}
	if err := o.inspectCluster(ctx); err != nil {
		return err
	}
	// Also without --apply, because the output may be piped to kubectl.
	o.reader = edit.NewReader(o.cluster)
	o.reader.Lenient = !o.apply
	p, err := o.plan(ctx)
	if err != nil {
		return edit.WithGrant(ctx, o.cluster, err)
	}
	if !o.apply {
		return o.print(p)
	}
	key, err := o.access.api.keyChanges(ctx, o.cluster, o.IOStreams, o.name)
	if err != nil {
		return err
	}
	return edit.Apply(ctx, o.cluster, o.IOStreams, slices.Concat(p.labels, key, p.changes))
}

// inspectCluster finds out whether Omnia's group has other kinds than those of omnia-crds.yaml. Without a cluster, init
// prints what one without Omnia needs.
func (o *initOptions) inspectCluster(ctx context.Context) error {
	if o.apply {
		if err := o.awaitServer(ctx); err != nil {
			return err
		}
	}
	if missing, _ := doctor.MissingOmniaFields(o.cluster.Discovery.OpenAPIV3()); missing != "" {
		if o.apply {
			return fmt.Errorf("%s. %s", missing, doctor.AddOmniaFields)
		}
		fmt.Fprintf(o.ErrOut, "Warning: %s. %s\n", missing, doctor.AddOmniaFields)
	}
	served, err := o.cluster.Discovery.ServerResourcesForGroupVersion(omniav1alpha1.SchemeGroupVersion.String())
	o.hasOmnia = err == nil && slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool {
		return !o.cluster.Objects.Scheme().Recognizes(omniav1alpha1.SchemeGroupVersion.WithKind(r.Kind))
	})
	return nil
}

// awaitServer waits until kubectl can find the server's kinds, because init mostly follows the installation at once.
func (o *initOptions) awaitServer(ctx context.Context) error {
	progress, began := terminal.NewProgress(o.ErrOut), o.cluster.Clock.Now()
	defer progress.Show("")
	for {
		_, served, err := o.cluster.Discovery.ServerGroupsAndResources()
		unavailable, partly := discovery.GroupDiscoveryFailedErrorGroups(err)
		has := func(group fmt.Stringer) bool {
			return slices.ContainsFunc(served, func(list *metav1.APIResourceList) bool {
				return list.GroupVersion == group.String() && len(list.APIResources) > 0
			})
		}
		switch waited := o.cluster.Clock.Since(began); {
		case err != nil && !partly:
			return err
		case has(v1alpha1.SchemeGroupVersion) && has(omniav1alpha1.SchemeGroupVersion):
			return nil
		case unavailable[v1alpha1.SchemeGroupVersion] == nil && waited >= registrationTime:
			return cluster.ErrNotInstalled
		case waited >= o.timeout:
			return fmt.Errorf("the server is not available after %s: %s", o.timeout, cluster.CheckServer)
		}
		progress.Show("Waiting for the server to start (kubectl get pods -n sandbox-system)")
		if err := await.Timer(ctx, o.cluster.Clock.After(poll.Interval)); err != nil {
			return err
		}
	}
}
