// Package plugin is kubectl sandbox: sandboxes for a person at a terminal. It acts with the person's own kubeconfig and rights. It refuses to do what
// kubectl does already: for whatever touches a pod, it finds the pod and runs the person's kubectl.
package plugin

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/flagerrors"
	"github.com/altairalabs/omnia-sandboxes/pkg/version"
)

// interrupted is the exit code after Ctrl-C, as in a shell.
const interrupted = 130

var errNotInstalled = errors.New("this cluster lacks Omnia Sandboxes or Omnia's kinds: apply install.yaml of a release, and without Omnia also omnia-crds.yaml")

// plugin is one run of the program.
type plugin struct {
	genericiooptions.IOStreams
	flags *genericclioptions.ConfigFlags
	clock clock.Clock
	// execute runs a kubectl.
	execute func(*exec.Cmd) error

	// connect sets these.
	namespace string
	config    *rest.Config

	objects   client.Client
	actions   sandboxv1alpha1.SandboxV1alpha1Interface
	discovery discovery.DiscoveryInterface
}

// Run runs a command line, and returns the exit code.
func Run(ctx context.Context, streams genericiooptions.IOStreams, args []string) int {
	p := &plugin{IOStreams: streams, clock: clock.RealClock{}, execute: (*exec.Cmd).Run}
	return p.main(ctx, args)
}

func (p *plugin) main(ctx context.Context, args []string) int {
	root := &cobra.Command{
		Use:           "kubectl-sandbox",
		Short:         "Create, use and troubleshoot sandboxes",
		Example:       "  kubectl sandbox init --image python:3.13-slim --apply\n  kubectl sandbox run -- python3 -c 'print(6*7)'",
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl sandbox"},
		Version:       version.Version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.CompletionOptions.DisableDefaultCmd = true // kubectl's own completion asks kubectl_complete-sandbox
	p.flags = genericclioptions.NewConfigFlags(true)
	p.flags.AddFlags(root.PersistentFlags())
	root.AddCommand(p.initCommand(), p.allowCommand(), p.runCommand(), p.lsCommand(), p.whyCommand(), p.uiCommand(), p.shellCommand(), p.logsCommand(),
		p.cpCommand(), p.portForwardCommand(), p.retryCommand(), p.releaseCommand(), p.syncCommand(), p.undoCommand(), p.retryVersionCommand(),
		p.projectCommand(), p.reviewCommand(), p.approveCommand(), p.rejectCommand(),
		p.snapshotCommand(), p.snapshotsCommand(), p.forkCommand(), p.buildCommand(),
		p.suspendCommand(), p.urlCommand(), p.keyCommand(), p.mcpCommand(), p.enrolCommand(), p.doctorCommand(), p.versionCommand())
	shortenHelp(root)
	root.SetFlagErrorFunc(flagerrors.Explain)
	root.SetArgs(args)
	root.SetOut(p.Out)
	root.SetErr(p.ErrOut)
	return p.exitCode(ctx, root.ExecuteContext(ctx))
}

// shortenHelp leaves out of the help most of kubectl's two dozen global flags, which would bury a command's own.
func shortenHelp(root *cobra.Command) {
	root.PersistentFlags().VisitAll(func(flag *pflag.Flag) {
		flag.Hidden = !slices.Contains([]string{"namespace", "context", "kubeconfig"}, flag.Name)
	})
	root.SetUsageTemplate(root.UsageTemplate() + "kubectl's other flags for the connection, such as --as and --token, work too.\n")
}

// exitCode tells a person of an error, unless kubectl has done so.
func (p *plugin) exitCode(ctx context.Context, err error) int {
	exit, fromKubectl := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return 0
	case ctx.Err() != nil:
		return interrupted
	case fromKubectl:
		return max(exit.ExitCode(), 1)
	case apimeta.IsNoMatchError(err):
		err = errNotInstalled
	case apierrors.IsServiceUnavailable(err):
		err = fmt.Errorf("%w: %s", err, checkServer)
	}
	fmt.Fprintln(p.ErrOut, "error:", escaped(err.Error()))
	return 1
}

const checkServer = "see kubectl get pods -n sandbox-system, and kubectl describe apiservice v1alpha1.sandbox.omnia"

// escaped keeps a text that may quote a sandbox from controlling the terminal.
func escaped(text string) string { return printers.EscapeTerminal(text) }

// oneLine escapes a text, and replaces its line breaks by spaces.
func oneLine(text string) string { return strings.Join(strings.Fields(escaped(text)), " ") }

// connected makes the clients before a command runs.
func (p *plugin) connected(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := p.connect(); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

func (p *plugin) connect() error {
	if p.objects != nil {
		return nil
	}
	config, err := p.flags.ToRESTConfig()
	if err != nil {
		return err
	}
	config.QPS, config.WarningHandler = -1, rest.NewWarningWriter(p.ErrOut, rest.WarningWriterOptions{Deduplicate: true})
	p.config = config

	if p.namespace, _, err = p.flags.ToRawKubeConfigLoader().Namespace(); err != nil {
		return err
	}
	if p.actions, err = sandboxv1alpha1.NewForConfig(config); err != nil {
		return err
	}
	if p.discovery, err = discovery.NewDiscoveryClientForConfig(config); err != nil {
		return err
	}
	p.objects, err = client.New(config, client.Options{Scheme: kinds()})
	return err
}

func kinds() *runtime.Scheme {
	out := runtime.NewScheme()
	utilruntime.Must(errors.Join(scheme.AddToScheme(out), apiregistrationv1.AddToScheme(out), v1alpha1.AddToScheme(out), omniav1alpha1.AddToScheme(out)))
	return out
}

// arguments checks how many arguments stand before --, and shows the command's usage if they are too few or too many. Only a command whose usage says so
// takes any after --.
func arguments(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if strings.Contains(cmd.Use, "[-- ") {
			args, _ = splitAtDash(cmd, args)
		}
		if len(args) < least || len(args) > most {
			return fmt.Errorf("write it as: kubectl sandbox %s", cmd.Use)
		}
		return nil
	}
}

func splitAtDash(cmd *cobra.Command, args []string) (before, after []string) {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		return args[:dash], args[dash:]
	}
	return args, nil
}
