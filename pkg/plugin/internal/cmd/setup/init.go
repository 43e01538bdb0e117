package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/discovery"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxvalidation "github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// requestedMemory is what a sandbox requests, and so the least that its limit may be.
var requestedMemory = resource.MustParse("64Mi")

// smallestSize is small enough for any purpose, and catches a size without its unit.
var smallestSize = resource.MustParse("1Mi")

const (
	// fullRootDisk leaves room for compilers and databases. Only fullRootDiskRequest is reserved on the node.
	fullRootDisk        = "10Gi"
	fullRootDiskRequest = "256Mi"
	// fullRootMemory is for the tasks that name no limit of their own, and would fail for lack of memory.
	fullRootMemory = "2Gi"
	// sandboxesInUse is how many sandboxes the runtime may use at once.
	sandboxesInUse = 10
	// maxPool is the most replicas that a SandboxPool may have.
	maxPool = 1000
)

// registrationTime is how long kube-apiserver may take to list a group that was just installed.
const registrationTime = 5 * time.Second

// initOptions are the flags of init, and the data of its template.
type initOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
	kubectl kubectl.Runner

	Name, Image, Workdir string
	Project              string
	CPU, Memory, Disk    string
	CPURequest           string
	Root, E2B, HasOmnia  bool
	FullRoot, Snapshots  bool
	GatewayOnly          bool
	Reuse                bool
	Evaluations, Work    bool
	Allowed              allowedSettings
	impliedOptions
	volumeOptions
	// AdminSteps are the commands that let the namespace run a class with full root, if init does not run them.
	AdminSteps []string
	// Volume is the name of the workspace volume, if init must create it.
	Volume      string
	Pool        int
	Connections []*v1alpha1.Connection
	access      access
	noNetwork   bool
	apply       bool
	timeout     time.Duration
}

// MaxConcurrent returns the runtime's limit, against which free sandboxes count too.
func (o *initOptions) MaxConcurrent() int {
	if o.Evaluations {
		return evaluationsInUse + o.Pool
	}
	if o.Allowed.Groups {
		return v1alpha1.MaxGroupMembers + o.Pool
	}
	return sandboxesInUse + o.Pool
}

// HasWorkspace reports whether the class has a workspace, for a project or for a pause to keep. Full root,
// snapshots and reuse rule one out.
func (o *initOptions) HasWorkspace() bool {
	return o.TargetPath() != "" || o.E2B && !o.FullRoot && !o.Snapshots && !o.Reuse
}

// TransparentNetwork reports whether the class gets that field.
func (o *initOptions) TransparentNetwork() bool { return o.access.transparent }

// TargetPath returns the directory on the workspace volume of the project, or of all folders of work; empty if there
// is neither.
func (o *initOptions) TargetPath() string {
	switch {
	case o.Work:
		return "folders/" + o.Name
	case o.Project != "":
		return "projects/" + o.Project
	}
	return ""
}

// RequestedMemory returns the memory that a sandbox with full root requests. Larger sandboxes keep this proportion.
func (o *initOptions) RequestedMemory() string {
	const share = 8
	limit := resource.MustParse(o.Memory) // it has been checked
	mebibytes := max(limit.Value()/share, requestedMemory.Value()) >> 20
	if o.Evaluations {
		mebibytes = min(mebibytes, evaluationsMebibytes)
	}
	return fmt.Sprintf("%dMi", mebibytes)
}

// RequestedDisk returns the ephemeral storage that a sandbox with full root requests.
func (o *initOptions) RequestedDisk() string {
	if exceeds(fullRootDiskRequest, o.Disk) {
		return o.Disk
	}
	return fullRootDiskRequest
}

// NewInitCommand returns the init command.
func NewInitCommand(f *cli.Factory) *cobra.Command {
	o := &initOptions{IOStreams: f.Streams, kubectl: f.Kubectl(), CPU: "1"}
	cmd := &cobra.Command{
		Use:   "init [NAME]",
		Short: "Print or apply the objects that a namespace needs for its first sandbox",
		Args:  cli.Arguments(0, 1),
		Example: "  kubectl sandbox init --image node:24-slim --apply\n" +
			"  kubectl sandbox init --transparent-network --allow packages.example.com --apply\n" +
			"  kubectl sandbox init --root --workdir /testbed --apply\n" +
			"  kubectl sandbox init evals --evaluations --internet --apply\n" +
			"  kubectl sandbox init machines --full-root --snapshots --apply\n" +
			"  kubectl sandbox init --volume datasets --volume cache:/cache:rw --max-gpus 1 --apply\n" +
			"  kubectl sandbox init --project shop --apply\n" +
			"  kubectl sandbox init --work --image registry.example.com/agents --api anthropic --apply <key.txt\n" +
			"  kubectl sandbox init >sandbox.yaml",
		RunE: f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.Image, "image", "python:3.15-slim", "The image of the sandboxes")
	cmd.Flags().StringVar(&o.Name, "name", "my-agent",
		"The name of the AgentRuntime, after which the other objects are named")
	cmd.Flags().BoolVar(&o.Root, "root", false, "Run as root, in a user namespace and without capabilities")
	cmd.Flags().BoolVar(&o.FullRoot, "full-root", false,
		"Run as root with a container's usual capabilities, in a user "+
			"namespace, so that system packages, su and sudo work. An administrator must allow this for the namespace")
	cmd.Flags().BoolVar(&o.Snapshots, "snapshots", false, "Let callers take snapshots of sandboxes, fork them, "+
		"suspend them with all their files, and start new ones from a snapshot. Such a class has no workspace")
	cmd.Flags().BoolVar(&o.GatewayOnly, "gateway-only", false,
		"Give sandboxes no Service, so that they can be reached "+
			"only through the gateway and kubectl sandbox. They then use no cluster IPs")
	cmd.Flags().BoolVar(&o.Reuse, "reuse", false, "Clean the pod of a sandbox that has ended and give it to the next, "+
		"which is faster than a new pod. It implies --gateway-only. Such a class has no workspace")
	cmd.Flags().StringVar(&o.Project, "project", "",
		"Start each sandbox with a copy of the project of this `NAME` in /work. "+
			"Its changes reach the project only when somebody approves them, .gitignore applies, "+
			"and text files are merged")
	cmd.Flags().BoolVar(&o.Work, "work", false, "Prepare the namespace for kubectl sandbox work. It implies "+
		"--gateway-only and, for a new class, --transparent-network. The default name is work, and a run may use "+
		"4 CPUs and 4Gi of memory")
	o.Allowed.addFlags(cmd.Flags())
	o.addVolumeFlags(cmd.Flags())
	o.addEvaluationsFlags(cmd.Flags())
	cmd.Flags().BoolVar(&o.E2B, "e2b", false, "Match what code written for E2B expects: "+
		"the user is named user, and a pause keeps its home directory /home/user. "+
		"With --snapshots a pause keeps all files. With --full-root the user may use sudo. "+
		"With that or --reuse, a pause needs --snapshots")
	cmd.Flags().StringVar(&o.Workdir, "workdir", "",
		"Start commands in this folder of the image, instead of the empty volume /work")
	cmd.Flags().StringVar(&o.CPURequest, "cpu-request", requestedCPU.String(), "The `CPUS` that are reserved for a "+
		"sandbox that names no size. With the default, many sandboxes fit on a node, and a busy node slows them down. "+
		"With --evaluations it defaults to 1")
	cmd.Flags().StringVar(&o.Memory, "memory", "512Mi", "The memory limit of a sandbox. "+
		"With --full-root it defaults to "+fullRootMemory)
	cmd.Flags().StringVar(&o.Disk, "disk", "1Gi", "The size limit of /work, and of the home folder. "+
		"With --full-root it limits all that a sandbox writes, and defaults to "+fullRootDisk)
	cmd.Flags().IntVar(&o.Pool, "pool", 0,
		"Keep a pool of this many sandboxes ready, so that a new conversation does not wait for a pod")
	cmd.Flags().StringSliceVar(&o.access.hosts, "allow", nil,
		"Let sandboxes reach these `HOSTS` outside the cluster, separated by commas")
	o.access.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&o.apply, "apply", false, "Apply the objects, as soon as the server is available")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

// complete checks the flags, and builds the Connections that they ask for.
func (o *initOptions) complete(flags *pflag.FlagSet) (err error) {
	if err := settings.CheckImage(o.Image); err != nil {
		return err
	}
	if problems := validation.IsDNS1123Label(o.Name); len(problems) > 0 {
		return fmt.Errorf("--name is %q: %s", o.Name, problems[0])
	}
	err = cmp.Or(o.completeWork(flags), o.completeEvaluations(flags), o.completeGroups(flags), o.checkProject(flags))
	if err != nil {
		return err
	}
	if o.Reuse && !o.GatewayOnly && flags.Changed("gateway-only") {
		return errors.New("--reuse needs --gateway-only: leave out --gateway-only=false")
	}
	o.GatewayOnly = o.GatewayOnly || o.Reuse
	if o.FullRoot && o.Root {
		return errors.New("--root and --full-root cannot be combined: --root has no capabilities, " +
			"and --full-root has a container's usual ones. Give one of them")
	}
	if o.FullRoot && !o.Evaluations && !flags.Changed("disk") {
		o.Disk = fullRootDisk
	}
	if o.FullRoot && !o.Evaluations && !flags.Changed("memory") {
		o.Memory = fullRootMemory
	}
	if o.E2B && o.Root {
		return errors.New("--e2b and --root cannot be combined, because with --e2b the user is named user: " +
			"give one of them, or give --e2b --full-root for a user who may use sudo")
	}
	if o.Pool < 0 || o.Pool > maxPool {
		return fmt.Errorf("--pool is %d: give a number from 1 to %d, or 0 for no pool", o.Pool, maxPool)
	}
	if errs := sandboxvalidation.ValidateWorkingDir(o.Workdir, field.NewPath("--workdir")); len(errs) > 0 {
		return errs[0]
	}
	memoryErr := settings.CheckSize("--memory", o.Memory, requestedMemory)
	if err := cmp.Or(memoryErr, settings.CheckSize("--disk", o.Disk, smallestSize), o.access.check()); err != nil {
		return err
	}
	if err := o.completeAllowed(flags); err != nil {
		return err
	}
	if err := cmp.Or(o.completeCPURequest(flags), o.volumeOptions.complete()); err != nil {
		return err
	}
	o.Connections, err = o.access.connections(o.Name, "")
	return err
}

func (o *initOptions) checkProject(flags *pflag.FlagSet) error {
	if !flags.Changed("project") {
		return nil
	}
	if problems := validation.IsDNS1123Label(o.Project); len(problems) > 0 {
		return fmt.Errorf("--project is %q: %s", o.Project, problems[0])
	}
	for _, other := range []struct {
		given     bool
		flag, why string
	}{
		{o.FullRoot, "full-root", "a class with full root has no workspace"},
		{o.Snapshots, "snapshots", "a class with snapshots has no workspace"},
		{o.Reuse, "reuse", "a class with reuse has no workspace"},
		{o.E2B, "e2b", "its workspace is the user's home directory"},
		{o.Pool > 0, "pool", "a sandbox copies the project when it starts"},
		{o.Workdir != "", "workdir", "commands start in the copy of the project"},
	} {
		if other.given {
			return fmt.Errorf("--project and --%s cannot be combined, because %s: give one of them", other.flag,
				other.why)
		}
	}
	return nil
}

func (o *initOptions) run(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		if cmd.Flags().Changed("name") {
			return errors.New("give the name either as an argument or as --name")
		}
		o.Name = args[0]
	} else if o.Work && !cmd.Flags().Changed("name") {
		o.Name = workName
	}
	if err := o.complete(cmd.Flags()); err != nil {
		return err
	}
	if o.apply {
		if err := o.awaitServer(cmd.Context()); err != nil {
			return err
		}
	}
	// Without a cluster, or without Omnia's kinds, there is nothing to check.
	if missing, _ := doctor.MissingOmniaFields(o.cluster.Discovery.OpenAPIV3()); missing != "" {
		if o.apply {
			return fmt.Errorf("%s. %s", missing, doctor.AddOmniaFields)
		}
		fmt.Fprintf(o.ErrOut, "Warning: %s. %s\n", missing, doctor.AddOmniaFields)
	}
	// Also without --apply, because the output may be piped to kubectl.
	if err := o.followExisting(cmd.Context(), cmd.Flags()); err != nil {
		return err
	}
	network := &v1alpha1.SandboxClassSpec{TransparentNetwork: new(o.access.transparent)}
	if err := checkTogether(network, nil, o.Connections); err != nil {
		return err
	}
	if o.FullRoot {
		if err := o.prepareFullRoot(cmd.Context()); err != nil {
			return err
		}
	}
	if o.E2B && o.FullRoot && !o.Snapshots {
		fmt.Fprintln(o.ErrOut,
			"Warning: a sandbox with full root has no workspace, so it cannot be paused without --snapshots.")
	}
	missingLabels, err := o.findVolumeClaims(cmd.Context())
	if err != nil {
		return err
	}
	objects, err := o.render(cmd.Context())
	if err != nil {
		return err
	}
	if err := checkVolumes(objects.String()); err != nil {
		return err
	}
	if err := o.setLabels(cmd.Context(), missingLabels); err != nil {
		return err
	}
	if !o.apply {
		_, err := objects.WriteTo(o.Out)
		return err
	}
	if err := o.storeKey(cmd.Context()); err != nil {
		return err
	}
	// Its own field manager, so that what somebody else has set is a conflict, and is not overwritten.
	return o.kubectl.Run(cmd, objects, "apply", "--server-side", "--field-manager=kubectl-sandbox", "--filename=-")
}

func (o *initOptions) storeKey(ctx context.Context) error {
	changes, err := o.access.api.keyChanges(ctx, o.cluster, o.IOStreams, o.Name)
	for _, c := range changes {
		if err := c.apply(ctx, o.cluster.Objects); err != nil {
			return err
		}
		fmt.Fprintln(o.Out, c.done)
	}
	return err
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
