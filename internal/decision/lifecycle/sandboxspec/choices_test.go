package sandboxspec

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func resolveWith(class *v1alpha1.SandboxClassSpec, asked fixture.Settings) (*v1alpha1.SandboxSpec, lifecycle.Verdict) {
	return Resolve(class, Request{ClassRef: v1alpha1.ClassReference{Name: "shell"}, Settings: asked}, Environment{})
}

func texts(list corev1.ResourceList) map[corev1.ResourceName]string {
	out := map[corev1.ResourceName]string{}
	for name, amount := range list {
		out[name] = amount.String()
	}
	return out
}

func TestResolve_AppliesImageAndSize_AndLeavesTheClassAlone(t *testing.T) {
	class := fixture.PermissiveClass()
	class.ToolServer = &v1alpha1.ToolServer{}
	unchanged := class.DeepCopy()
	spec, verdict := resolveWith(class, fixture.Settings{
		Image: "registry.example.com/team-a/x", CPU: fixture.Quantity("4"), Memory: fixture.Quantity("2Gi"), Disk: fixture.Quantity("10Gi"),
	})
	require.NotNil(t, spec, verdict.Message)
	assert.Equal(t, "registry.example.com/team-a/x:latest", spec.Class.Image)
	type amounts = map[corev1.ResourceName]string
	assert.Equal(t, amounts{"cpu": "4", "memory": "2Gi", "ephemeral-storage": "10Gi"}, texts(spec.Class.Resources.Limits))
	assert.Equal(t, amounts{"cpu": "200m", "memory": "256Mi", "ephemeral-storage": "0"}, texts(spec.Class.Resources.Requests))
	assert.Equal(t, "10Gi", spec.Class.Filesystem.Scratch[0].SizeLimit.String())
	assert.Equal(t, "64Mi", spec.Class.Filesystem.Scratch[1].SizeLimit.String())
	tmp := spec.Class.Filesystem.Scratch[2]
	assert.Equal(t, "/tmp 10Gi", tmp.MountPath+" "+tmp.SizeLimit.String())
	assert.Equal(t, unchanged, class)

	class.FullRoot = true
	assert.Len(t, WithSettings(class, fixture.Settings{Disk: fixture.Quantity("10Gi")}).Filesystem.Scratch, 2, "no volume covers the image's /tmp")
}

func TestResized_Request(t *testing.T) {
	for name, tt := range map[string]struct{ request, limit, asked, want string }{
		"shrinks in proportion":             {"1", "2", "500m", "250m"},
		"stays equal to the limit":          {"2", "2", "3", "3"},
		"stays unset, and so equal":         {"", "2", "3", ""},
		"without a limit, stays":            {"1", "", "3", "1"},
		"without a limit, is never greater": {"2", "", "1", "1"},
	} {
		of := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
		if tt.request != "" {
			of.Requests["cpu"] = *fixture.Quantity(tt.request)
		}
		if tt.limit != "" {
			of.Limits["cpu"] = *fixture.Quantity(tt.limit)
		}
		assert.Equal(t, tt.want, texts(resized(of, "cpu", *fixture.Quantity(tt.asked)).Requests)["cpu"], name)
	}
}

func TestResolve_RefusesWhatTheClassDoesNotAllow(t *testing.T) {
	closed := fixture.PermissiveClass()
	closed.AllowedSettings = nil
	for want, tt := range map[string]struct {
		class *v1alpha1.SandboxClassSpec
		asked fixture.Settings
	}{
		"allows only registry.example.com/team-a/*: add a pattern": {fixture.PermissiveClass(), fixture.Settings{Image: "team-a/x"}},
		"settings.cpu is 4.001, but class shell allows at most 4":  {fixture.PermissiveClass(), fixture.Settings{CPU: fixture.Quantity("4.001")}},
		"raise its allowedSettings.maxMemory":                      {fixture.PermissiveClass(), fixture.Settings{Memory: fixture.Quantity("9Gi")}},
		"raise its allowedSettings.maxDisk":                        {fixture.PermissiveClass(), fixture.Settings{Disk: fixture.Quantity("1Ti")}},
		"allows no other image than python":                        {closed, fixture.Settings{Image: "python:3"}},
		`images/-", "value": "example.com/org/*"}]'`:               {fixture.PermissiveClass(), fixture.Settings{Image: "example.com/org/a/b:1"}},
		`{"images": ["example.com/*"]}}}'`:                         {closed, fixture.Settings{Image: "example.com/a"}},
		"lets no request choose it":                                {closed, fixture.Settings{CPU: fixture.Quantity("500m")}},
	} {
		spec, verdict := resolveWith(tt.class, tt.asked)
		assert.Nil(t, spec, want)
		assert.Equal(t, v1alpha1.ReasonSettingNotPermitted, verdict.Reason, want)
		assert.Contains(t, verdict.Message, want)
	}
}

func TestResolve_NoNetwork_GivesUpEvenARequiredConnection(t *testing.T) {
	class := fixture.PermissiveClass()
	class.Egress = &v1alpha1.Egress{DNS: true, AllowedServices: []v1alpha1.AllowedService{{Name: "db"}}}
	class.Connections = []v1alpha1.ClassConnection{{Role: "git", Required: true}}
	spec, verdict := resolveWith(class, fixture.Settings{NoNetwork: true, RequireNoEgress: true})
	require.NotNil(t, spec, verdict.Message)
	assert.Nil(t, spec.Egress)
	assert.Nil(t, spec.Class.Egress)
}

func TestResolve_ForEvaluations_ReservesWhatIsNamed_AlsoIfItIsTheClasssOwnLimit(t *testing.T) {
	class := fixture.PermissiveClass()
	class.Evaluations = true
	for want, asked := range map[[2]string]fixture.Settings{
		{"50m", "64Mi"}: {},
		{"1", "64Mi"}:   {CPU: fixture.Quantity("1")},
		{"4", "8Gi"}:    {CPU: fixture.Quantity("4"), Memory: fixture.Quantity("8Gi")},
	} {
		spec, _ := resolveWith(class, asked)
		requests := texts(PlanOf(spec).Resources.Requests)
		assert.Equal(t, want, [2]string{requests["cpu"], requests["memory"]})
	}
}

func TestWithSettings_ForEvaluations_TheMembersOfAGroupShareTheCPURequest(t *testing.T) {
	class := fixture.PermissiveClass()
	class.Evaluations = true
	class.Resources.Requests["cpu"] = *fixture.Quantity("1")
	group := &v1alpha1.SandboxGroup{Members: make([]v1alpha1.GroupMember, 4)}
	for want, asked := range map[string]fixture.Settings{"1": {}, "250m": {Group: group}, "2": {Group: group, CPU: fixture.Quantity("2")}} {
		assert.Equal(t, want, WithSettings(class, asked).Resources.Requests.Cpu().String())
	}
}

func TestResolve_SharedMemory_NeedsFullRoot_AndReplacesTheClasssVolume(t *testing.T) {
	class := fixture.PermissiveClass()
	class.Filesystem.Scratch[1].MountPath = "/dev/shm/"
	asked := fixture.Settings{SharedMemory: fixture.Quantity("1Gi")}
	_, verdict := resolveWith(class, asked)
	assert.Contains(t, verdict.Message, "settings.sharedMemory needs fullRoot")

	class.FullRoot = true
	spec, _ := resolveWith(class, asked)
	require.Len(t, spec.Class.Filesystem.Scratch, 2)
	assert.Equal(t, "1Gi", spec.Class.Filesystem.Scratch[1].SizeLimit.String())
	assert.Equal(t, "64Mi", class.Filesystem.Scratch[1].SizeLimit.String())
}

func TestWithSettings_AClassThatGainsDNSLater_DoesNotBypassAList(t *testing.T) {
	class := &v1alpha1.SandboxClassSpec{Egress: &v1alpha1.Egress{DNS: true}}
	all := &v1alpha1.AllowedHosts{Allow: []string{"*"}}
	assert.Nil(t, WithSettings(class, v1alpha1.SandboxSettings{Hosts: &v1alpha1.AllowedHosts{}}).Egress)
	assert.NotNil(t, WithSettings(class, v1alpha1.SandboxSettings{Hosts: all}).Egress)
}
