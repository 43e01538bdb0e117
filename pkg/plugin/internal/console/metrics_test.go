package console

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// measured is a sandbox with a tool server, and the rights of the person who looks at it.
type measured struct {
	Commands
	allowed bool
	status  int
	body    string
}

func (m measured) SandboxOf(context.Context, client.Object, string) (*v1alpha1.Sandbox, error) {
	s := &v1alpha1.Sandbox{}
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.Ports = []v1alpha1.ClassPort{{Name: "mcp"}}
	return s, nil
}

func (m measured) May(context.Context, authorizationv1.ResourceAttributes) (bool, error) {
	return m.allowed, nil
}

func (m measured) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: m.status, Body: io.NopCloser(strings.NewReader(m.body))}, nil
}

func (m measured) panel(t *testing.T, phase v1alpha1.Phase) string {
	c := newConsole(t, nil, claimIn(phase, "a", ""))
	c.Commands = m
	c.Reach = func(*sandboxclient.Sandbox, string) http.RoundTripper {
		assert.True(t, m.allowed && phase == v1alpha1.PhaseBound, "the sandbox must not be called")
		return m
	}
	return c.text("sandboxes/agents/a/metrics")
}

func TestMetrics_ShowUseAgainstLimits_AndWhatIsNotKnown(t *testing.T) {
	const sample = `[{"time": "2026-01-02T03:04:05Z", "cpuUsed": 0.6, "cpuLimit": 0.5,
		"memoryUsed": 536870912, "memoryLimit": 2147483648}]`
	assert.Regexp(t, `(?s)CPU.*0\.60 cores.*value="100".*Limit 0\.50 cores`+
		`.*Memory.*512 MiB.*value="25".*Limit 2\.0 GiB.*Disk.*Not available.*No limit is known`,
		measured{allowed: true, status: http.StatusOK, body: sample}.panel(t, v1alpha1.PhaseBound))
}

func TestMetrics_ThatCannotBeShown_SayWhy(t *testing.T) {
	assert.Equal(t, `<p class="muted">To see its use of CPU, memory and disk, you need the right create on `+
		`sandboxclaims/proxy.</p>`, measured{}.panel(t, v1alpha1.PhaseBound))
	assert.Contains(t, measured{allowed: true}.panel(t, v1alpha1.PhasePending), "not running")
	hostile := measured{allowed: true, status: http.StatusOK, body: `[{"time": "<img>"}]`}
	assert.Equal(t, `<p class="problem">the sandbox did not answer with valid metrics</p>`,
		hostile.panel(t, v1alpha1.PhaseBound))
}
