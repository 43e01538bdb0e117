package tenants

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	testingclock "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
)

func TestLedger_ChargesEachNamespaceForTheTimeThatItsPodsRan(t *testing.T) {
	type use struct{ seconds, cpu, memory float64 }
	now, used := testingclock.NewFakeClock(time.Unix(1e9, 0)), map[string]use{}
	l := &ledger{clock: now, open: map[types.UID]*reservation{}}
	l.charge = func(namespace string, size accounting.Size, period time.Duration) {
		u, s := used[namespace], period.Seconds()
		used[namespace] = use{u.seconds + s, u.cpu + s*size.CPU, u.memory + s*float64(size.MemoryBytes)}
	}
	sandbox := func(namespace string, phase v1alpha1.SandboxPhase, node string) *v1alpha1.Sandbox {
		s := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, UID: types.UID(namespace)}}
		s.Spec.Class.Resources = corev1.ResourceRequirements{
			Requests: corev1.ResourceList{"cpu": resource.MustParse("250m")},
			Limits:   corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("100")},
		}
		s.Status = v1alpha1.SandboxStatus{Phase: phase, NodeName: node}
		return s
	}

	l.observe(sandbox("unscheduled", v1alpha1.SandboxPending, ""), true)
	l.observe(sandbox("short", v1alpha1.SandboxReady, "node"), true)
	l.observe(sandbox("suspended", v1alpha1.SandboxReady, "node"), true)
	l.observe(sandbox("running", v1alpha1.SandboxReady, "node"), true)
	now.Step(time.Second / 2)
	l.observe(sandbox("short", v1alpha1.SandboxReady, "node"), false)
	now.Step(time.Second * 7 / 2)
	l.settleAll()
	l.observe(sandbox("suspended", v1alpha1.SandboxSuspended, "node"), true)
	now.Step(4 * time.Second)
	l.settleAll()

	assert.Equal(t, map[string]use{"short": {0.5, 0.125, 50}, "suspended": {4, 1, 400}, "running": {8, 2, 800}}, used)
}
