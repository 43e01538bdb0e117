package install

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// optionalChecks are those that an installation can fail while it still runs isolated sandboxes.
var optionalChecks = []string{"User namespaces", "Full root", "Snapshots", "DNS", "Egress proxy", "Storage"}

// doctor prints doctor's report. It returns the names of the failed checks, and the chart values that it asks for.
func (c *Cluster) doctor(ctx context.Context, flags ...string) (failed []string, values fields, _ error) {
	doctor := c.plugin(ctx, "doctor", append([]string{"--output=json"}, flags...)...)
	doctor.Stderr = c.out // its progress
	printed, doctorErr := doctor.Output()
	var report struct {
		Checks []struct{ Name, Result, Message, Remedy, Warning string }
		Values fields
	}
	if err := json.Unmarshal(printed, &report); err != nil {
		return nil, nil, fmt.Errorf("running doctor: %w", cmp.Or(doctorErr, err))
	}
	for _, check := range report.Checks {
		fmt.Fprintf(c.out, "%-8s %-16s %s\n", check.Result, check.Name, printable(check.Message))
		if advice := strings.TrimSpace(check.Remedy + " " + check.Warning); advice != "" {
			fmt.Fprintf(c.out, "%25s %s\n", "", printable(advice))
		}
		if check.Result == "Failed" {
			failed = append(failed, check.Name)
		}
	}
	return failed, report.Values, nil
}

// Check runs doctor before a first installation, and keeps the chart values that it asks for.
func (c *Cluster) Check(ctx context.Context) error {
	if c.upgrade {
		fmt.Fprintln(c.out, "This upgrades an earlier make install, and keeps its values")
		return nil
	}
	flags := []string{"--storage-class=" + c.chosen.Storage.ClassName}
	for key, value := range c.chosen.AllPods.Labels {
		flags = append(flags, "--pod-labels="+key+"="+value)
	}
	failed, values, err := c.doctor(ctx, flags...)
	if err != nil {
		return err
	}
	if len(failed) > 0 {
		return errors.New("the cluster is not ready, so nothing was changed: follow the remedies above. In place of " +
			"--storage-class or --pod-labels, set storage.className or allPods.labels in a file, and give it as VALUES")
	}
	delete(values, "crds") // the chart would never update them
	for key, value := range values {
		fmt.Fprintln(c.out, printable(fmt.Sprintf("Setting the chart value %s to %v", key, value)))
		c.values[key] = value
	}
	return nil
}

// printable keeps text that quotes the cluster from controlling the terminal.
func printable(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
}

// Verify waits for the new pods, and has doctor test them. Doctor also finds out why they do not start.
func (c *Cluster) Verify(ctx context.Context) error {
	rolloutErr := c.awaitRollout(ctx)
	failed, _, err := c.doctor(ctx)
	for _, name := range failed {
		if !slices.Contains(optionalChecks, name) {
			err = cmp.Or(err, fmt.Errorf("the check %q has failed", name))
		}
	}
	if err := cmp.Or(err, rolloutErr); err != nil {
		return fmt.Errorf("the installation does not work yet (%w): follow the remedies above, and run make install "+
			"again. Give chart values in a file as VALUES, and the nodes' login as PULL_USER and PULL_PASSWORD", err)
	}
	if len(failed) > 0 {
		fmt.Fprintf(c.out, "\nWARNING: sandboxes run, but these features need the remedies above: %s\n",
			strings.Join(failed, ", "))
	}
	return nil
}
