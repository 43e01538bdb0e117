// Package doctor finds out whether a cluster can run Omnia Sandboxes and, once they are installed, proves that with real sandboxes. It calls only the
// cluster's API, and through that the installation's own pods.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

const pollInterval = 500 * time.Millisecond

// The names of the checks that others refer to.
const (
	checkKinds      = "Omnia's kinds"
	checkServer     = "Server"
	checkAPIService = "APIService"
	checkStart      = "Start"
	checkIsolation  = "Isolation"
	checkImages     = "Images"
	checkAdmission  = "Admission"
)

// Options are what a person may choose.
type Options struct {
	// Image is that of the sandboxes. By default it is the server's own tools image.
	Image string
	// NodeSelector chooses the sandboxes' nodes, whose taints they then tolerate.
	NodeSelector map[string]string
	RuntimeClass string
	// StorageClass replaces the cluster's default one.
	StorageClass string
	// PodLabels are those that an installation is going to give all pods.
	PodLabels map[string]string
	// NamespaceLabels are set on the temporary namespace.
	NamespaceLabels map[string]string
	// Timeout limits each check.
	Timeout time.Duration
}

// Config is what a run needs.
type Config struct {
	Options
	REST      *rest.Config
	Objects   client.Client
	Actions   sandboxv1alpha1.SandboxV1alpha1Interface
	Discovery discovery.DiscoveryInterface
	Clock     clock.PassiveClock
	// Namespace is where a pod is tried as a dry run before the installation.
	Namespace string
	// Progress is called with what the run waits for, and Done with each finished check.
	Progress func(string)
	Done     func(Check)
}

// doctor is one run.
type doctor struct {
	Config
	report Report
	// server is the template of the server's pods, and nil if there is none.
	server *corev1.PodTemplateSpec
	// causes are failures that one check has met and a later one reports, by the later one's name.
	causes map[string]Check
}

// step is a check, which runs only if those that it needs have not failed or been skipped.
type step struct {
	name  string
	run   func(context.Context) (Check, error)
	needs []string
}

// Run runs all checks. It returns an error only if it cannot begin, or if ctx ends.
func Run(ctx context.Context, config Config) (Report, error) {
	d := &doctor{Config: config, report: Report{Values: map[string]any{}}, causes: map[string]Check{}}
	if err := d.findInstallation(ctx); err != nil {
		return Report{}, fmt.Errorf("looking for the installation, which requires a cluster administrator's rights: %w", err)
	}
	if d.report.Installed && len(d.PodLabels) > 0 {
		return Report{}, errors.New("--pod-labels is for a check before the installation: set the chart's allPods.labels instead")
	}
	d.run(ctx,
		step{name: "Kubernetes", run: d.kubernetes},
		step{name: "RBAC", run: d.rbac},
		step{name: "Platform", run: d.platform},
		step{name: checkKinds, run: d.omniaKinds},
		step{name: "API server port", run: d.apiServerPort},
		step{name: "Services", run: d.services})
	if d.report.Installed {
		d.prove(ctx)
	} else {
		d.run(ctx,
			step{name: "NetworkPolicy", run: d.networkPlugin},
			step{name: "Storage", run: d.storageForEtcd},
			step{name: checkAdmission, run: d.admissionBeforehand})
	}
	return d.report, ctx.Err()
}

// prove checks an installation. It removes its namespace even if ctx has ended.
func (d *doctor) prove(ctx context.Context) {
	t, started := &trial{doctor: d}, []string{checkStart}
	d.run(ctx,
		step{name: checkServer, run: d.serverPods},
		step{name: checkAPIService, run: d.apiService, needs: []string{checkServer}},
		step{name: checkStart, run: t.firstStart, needs: []string{checkAPIService, checkKinds}},
		step{name: "Gateway", run: t.gateway, needs: started},
		step{name: checkIsolation, run: t.isolation, needs: started},
		step{name: "User namespaces", run: t.userNamespaces, needs: started},
		step{name: "Full root", run: d.fullRoot, needs: []string{checkAPIService, checkKinds}},
		step{name: "Snapshots", run: d.snapshots, needs: []string{checkAPIService}},
		step{name: "Reuse", run: t.reuse, needs: started},
		step{name: "DNS", run: t.dns, needs: started},
		step{name: "Egress proxy", run: t.egressProxy, needs: started},
		step{name: "Storage", run: t.storage, needs: started},
		step{name: "Volumes", run: d.dataVolumes, needs: started},
		step{name: checkImages, run: t.images, needs: started},
		step{name: checkAdmission, run: d.admissionAfterwards, needs: started})
	if t.namespace != "" {
		d.run(context.WithoutCancel(ctx), step{name: "Cleanup", run: t.cleanUp})
	}
}

func (d *doctor) run(ctx context.Context, steps ...step) {
	for _, s := range steps {
		if ctx.Err() != nil {
			return
		}
		check := d.outcome(ctx, s)
		if ctx.Err() != nil { // an interrupted check has found nothing
			return
		}
		check.Name = s.name
		d.report.Checks = append(d.report.Checks, check)
		d.Done(check)
	}
}

func (d *doctor) outcome(ctx context.Context, s step) Check {
	if cause, found := d.causes[s.name]; found {
		return cause
	}
	for _, needed := range s.needs {
		if d.report.Check(needed).Result != Passed {
			return skipped("needs the check %q to pass", needed)
		}
	}
	d.Progress("Checking: " + s.name)
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	check, err := s.run(ctx)
	switch {
	case err == nil:
		return check
	case lacksRight(err): // not skipped, or a run that has proven nothing would succeed
		return failed(err.Error(), "Run doctor as a cluster administrator.")
	case quotesAdmission(err.Error()):
		if s.name == checkAdmission {
			return refusalOf(err)
		}
		return d.blame(checkAdmission, refusalOf(err))
	}
	return failed(err.Error(), "Fix this cause, and run doctor again. On a slow cluster, raise --timeout.")
}

// blame leaves a failure to the check whose subject it is, unless that has already run. It returns the outcome of the current check.
func (d *doctor) blame(name string, failure Check) Check {
	if d.report.Check(name).Result != "" {
		return failure
	}
	d.causes[name] = failure
	return skipped("see the check %q for the cause", name)
}

// lacksRight tells a refusal by RBAC from one by admission, which has the same status.
func lacksRight(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), `is forbidden: User "`)
}

// await repeats a check while it fails. Once ctx ends, or final is true, the last failure is the outcome.
func (d *doctor) await(ctx context.Context, try func() (check Check, final bool, err error)) (Check, error) {
	var last Check
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(context.Context) (bool, error) {
		check, final, err := try()
		if err != nil {
			return false, err
		}
		last = check
		if final || check.Result != Failed {
			return true, nil
		}
		d.Progress("Waiting: " + check.Message)
		return false, nil
	})
	if last.Result == "" || ctx.Err() == nil {
		return last, err
	}
	return last, nil
}
