package diagnose

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type doctorOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	doctor.Options
	format string
}

// NewDoctorCommand returns the doctor command.
func NewDoctorCommand(f *cli.Factory) *cobra.Command {
	o := &doctorOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether this cluster can run sandboxes, or prove that the installation works",
		Args:  cli.Arguments(0, 0),
		Long: "Before the installation, doctor changes nothing, " +
			"and prints the chart values that this cluster needs.\n" +
			"Afterwards it runs sandboxes in a temporary namespace, and beside each class with volumes to mount them.\n" +
			"It needs a cluster administrator's rights.",
		Example: "  kubectl sandbox doctor\n  kubectl sandbox doctor -o json | jq .values >values.json",
		RunE:    f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVarP(&o.format, "output", "o", "", "Output format: json. The default is text")
	cmd.Flags().StringVar(&o.Image, "image", "",
		"The image of the test sandboxes; by default the server's own tools image")
	cmd.Flags().StringToStringVar(&o.NodeSelector, "node-selector", nil,
		"Run the sandboxes on nodes with the labels `KEY=VALUE,...`, and tolerate their taints")
	cmd.Flags().StringVar(&o.RuntimeClass, "runtime-class", "", "Run the sandboxes with this RuntimeClass")
	cmd.Flags().StringVar(&o.StorageClass, "storage-class", "", "The StorageClass to check, instead of the default one")
	cmd.Flags().StringToStringVar(&o.NamespaceLabels, "namespace-labels", nil,
		"Labels for the temporary namespace, as `KEY=VALUE,...`")
	cmd.Flags().StringToStringVar(&o.PodLabels, "pod-labels", nil,
		"Before the installation: labels that all pods need here, as `KEY=VALUE,...`")
	cmd.Flags().DurationVar(&o.Timeout, "timeout", 3*time.Minute, "How long each check may take")
	return cmd
}

func (o *doctorOptions) validate() error {
	errs := metav1validation.ValidateLabels(o.NamespaceLabels, field.NewPath("--namespace-labels"))
	errs = append(errs, metav1validation.ValidateLabels(o.NodeSelector, field.NewPath("--node-selector"))...)
	errs = append(errs, metav1validation.ValidateLabels(o.PodLabels, field.NewPath("--pod-labels"))...)
	switch {
	case o.format != "" && o.format != "json":
		return fmt.Errorf("unknown output format %q: use json", o.format)
	case o.Timeout <= 0:
		return fmt.Errorf("--timeout is %s: give a positive duration, such as 3m", o.Timeout)
	case len(errs) > 0:
		return errs[0]
	case o.Image != "":
		return settings.CheckImage(o.Image)
	}
	return nil
}

func (o *doctorOptions) run(cmd *cobra.Command, _ []string) error {
	if err := o.validate(); err != nil {
		return err
	}
	progress := terminal.NewProgress(o.ErrOut)
	report, err := doctor.Run(cmd.Context(), doctor.Config{
		Options:   o.Options,
		REST:      o.cluster.Config,
		Objects:   o.cluster.Objects,
		Actions:   o.cluster.Actions,
		Discovery: o.cluster.Discovery,
		Clock:     o.cluster.Clock,
		Namespace: o.cluster.Namespace,
		Progress:  progress.Show,
		Done: func(check doctor.Check) {
			progress.Show("")
			if o.format == "" {
				PrintCheck(o.Out, check)
			}
		},
	})
	progress.Show("")
	if err != nil {
		return err
	}
	if o.format == "" {
		err = printConclusion(o.Out, report)
	} else {
		encoder := json.NewEncoder(o.Out)
		encoder.SetIndent("", "    ")
		err = encoder.Encode(report)
	}
	if failures := report.Count(doctor.Failed); err == nil && failures > 0 {
		return fmt.Errorf("%d of %d checks failed", failures, len(report.Checks))
	}
	return err
}

// PrintCheck prints the result of a check, with one line for each of its texts.
func PrintCheck(out io.Writer, check doctor.Check) {
	line := func(result, name, text string) {
		if text != "" {
			fmt.Fprintf(out, "%-8s %-16s %s\n", result, name, terminal.OneLine(text))
		}
	}
	result := strings.ToLower(string(check.Result))
	if check.Result == doctor.Failed {
		result = strings.ToUpper(result)
	}
	line(result, check.Name, check.Message)
	line("", "  Remedy:", check.Remedy)
	line("", "  Warning:", check.Warning)
}

func printConclusion(out io.Writer, report doctor.Report) error {
	switch {
	case report.Count(doctor.Failed) > 0:
	case report.Installed:
		fmt.Fprintf(out, "\nThe installation works (passed: %d, skipped: %d).\n",
			report.Count(doctor.Passed), report.Count(doctor.Skipped))
	default:
		fmt.Fprintln(out, "\nOmnia Sandboxes is not installed, and doctor found nothing that prevents installing it. "+
			"Run doctor again after the installation.")
	}
	if len(report.Values) == 0 {
		return nil
	}
	values, err := yaml.Marshal(report.Values)
	if err == nil {
		fmt.Fprintf(out, "\nThis cluster needs these chart values:\n\n%s", values)
	}
	return err
}
