package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

type settings = v1alpha1.SandboxSettings

func quantity(text string) *resource.Quantity { return new(resource.MustParse(text)) }

// permissiveClass allows other images and sizes.
func permissiveClass() *v1alpha1.SandboxClassSpec {
	return &v1alpha1.SandboxClassSpec{
		Image:      "python",
		ToolServer: &v1alpha1.ToolServer{},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{"cpu": *quantity("50m"), "memory": *quantity("64Mi")},
			Limits:   corev1.ResourceList{"cpu": *quantity("1"), "memory": *quantity("512Mi")},
		},
		Filesystem: &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{
			{Name: "work", SizeLimit: *quantity("1Gi")},
			{Name: "fast", SizeLimit: *quantity("64Mi"), Medium: v1alpha1.ScratchMediumMemory},
		}},
		AllowedSettings: &v1alpha1.AllowedSettings{
			Images: []string{"registry.example.com/team-a/*"},
			MaxCPU: quantity("4"), MaxMemory: quantity("8Gi"), MaxDisk: quantity("20Gi"),
		},
	}
}

func resolveWith(class *v1alpha1.SandboxClassSpec, asked settings) (*v1alpha1.SandboxSpec, Verdict) {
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
	class := permissiveClass()
	spec, verdict := resolveWith(class, settings{
		Image: "registry.example.com/team-a/x", CPU: quantity("4"), Memory: quantity("2Gi"), Disk: quantity("10Gi"),
	})
	require.NotNil(t, spec, verdict.Message)
	assert.Equal(t, "registry.example.com/team-a/x:latest", spec.Class.Image)
	type amounts = map[corev1.ResourceName]string
	assert.Equal(t, amounts{"cpu": "4", "memory": "2Gi", "ephemeral-storage": "10Gi"}, texts(spec.Class.Resources.Limits))
	assert.Equal(t, amounts{"cpu": "200m", "memory": "256Mi", "ephemeral-storage": "0"}, texts(spec.Class.Resources.Requests))
	assert.Equal(t, "10Gi", spec.Class.Filesystem.Scratch[0].SizeLimit.String())
	assert.Equal(t, "64Mi", spec.Class.Filesystem.Scratch[1].SizeLimit.String())
	assert.Equal(t, v1alpha1.ScratchVolume{Name: v1alpha1.ReservedScratchName, MountPath: "/tmp", SizeLimit: *quantity("10Gi")},
		spec.Class.Filesystem.Scratch[2])
	assert.Equal(t, permissiveClass(), class)

	class.FullRoot = true
	assert.Len(t, WithSettings(class, settings{Disk: quantity("10Gi")}).Filesystem.Scratch, 2, "no volume covers the image's /tmp")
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
			of.Requests["cpu"] = *quantity(tt.request)
		}
		if tt.limit != "" {
			of.Limits["cpu"] = *quantity(tt.limit)
		}
		assert.Equal(t, tt.want, texts(resized(of, "cpu", *quantity(tt.asked)).Requests)["cpu"], name)
	}
}

func TestResolve_RefusesWhatTheClassDoesNotAllow(t *testing.T) {
	closed := permissiveClass()
	closed.AllowedSettings = nil
	for want, tt := range map[string]struct {
		class *v1alpha1.SandboxClassSpec
		asked settings
	}{
		"allows only registry.example.com/team-a/*: add a pattern": {permissiveClass(), settings{Image: "team-a/x"}},
		"settings.cpu is 4.001, but class shell allows at most 4":  {permissiveClass(), settings{CPU: quantity("4.001")}},
		"raise its allowedSettings.maxMemory":                      {permissiveClass(), settings{Memory: quantity("9Gi")}},
		"raise its allowedSettings.maxDisk":                        {permissiveClass(), settings{Disk: quantity("1Ti")}},
		"allows no other image than python":                        {closed, settings{Image: "python:3"}},
		`images/-", "value": "example.com/org/*"}]'`:               {permissiveClass(), settings{Image: "example.com/org/a/b:1"}},
		`{"images": ["example.com/*"]}}}'`:                         {closed, settings{Image: "example.com/a"}},
		"lets no request choose it":                                {closed, settings{CPU: quantity("500m")}},
	} {
		spec, verdict := resolveWith(tt.class, tt.asked)
		assert.Nil(t, spec, want)
		assert.Equal(t, v1alpha1.ReasonSettingNotPermitted, verdict.Reason, want)
		assert.Contains(t, verdict.Message, want)
	}
}

func TestResolve_APoolsSandboxFits_OnlyIfTheResultIsTheSame(t *testing.T) {
	withDNS := permissiveClass()
	withDNS.Egress = &v1alpha1.Egress{DNS: true}
	for name, tt := range map[string]struct {
		class *v1alpha1.SandboxClassSpec
		asked settings
		fits  bool
	}{
		"its own image, spelt otherwise": {permissiveClass(), settings{Image: "library/python:latest"}, true},
		"its own size, spelt otherwise":  {permissiveClass(), settings{CPU: quantity("1000m"), Memory: quantity("0.5Gi")}, true},
		"no network, and it has none":    {permissiveClass(), settings{NoNetwork: true}, true},
		"no network, and it has DNS":     {withDNS, settings{NoNetwork: true}, false},
		"another image":                  {permissiveClass(), settings{Image: "registry.example.com/team-a/x"}, false},
		"another size":                   {permissiveClass(), settings{Memory: quantity("1Gi")}, false},
	} {
		pooled, _ := resolveWith(tt.class, settings{})
		want, verdict := resolveWith(tt.class, tt.asked)
		require.NotNil(t, want, verdict.Message)
		assert.Equal(t, tt.fits, Fits(&v1alpha1.Sandbox{Spec: *pooled}, want), name)
	}
}

func TestResolve_NoNetwork_GivesUpEvenARequiredConnection(t *testing.T) {
	class := permissiveClass()
	class.Egress = &v1alpha1.Egress{DNS: true, AllowedServices: []v1alpha1.AllowedService{{Name: "db"}}}
	class.Connections = []v1alpha1.ClassConnection{{Role: "git", Required: true}}
	spec, verdict := resolveWith(class, settings{NoNetwork: true, RequireNoEgress: true})
	require.NotNil(t, spec, verdict.Message)
	assert.Nil(t, spec.Egress)
	assert.Nil(t, spec.Class.Egress)
}

func TestSetSettings_NoNetwork_FailsClosedUnderAnEarlierLeader(t *testing.T) {
	claim := acquired()
	SetSettings(&claim.Spec, settings{NoNetwork: true})
	claim.Spec.Settings = nil // as an earlier release reads it
	class := permissiveClass()
	class.Egress = &v1alpha1.Egress{DNS: true}
	assert.Nil(t, specFor(claim, class))
}

func TestFullRootRefusal_NamesWhatIsMissing(t *testing.T) {
	const label, level = "sandbox.omnia/full-root", "pod-security.kubernetes.io/enforce"
	assert.Empty(t, FullRootRefusal("team", map[string]string{label: "allowed"}))
	assert.Empty(t, FullRootRefusal("team", map[string]string{label: "allowed", level: "baseline"}))
	assert.Equal(t, "the class has fullRoot, but namespace team lacks the label sandbox.omnia/full-root=allowed: "+
		"an administrator can allow it with kubectl label --overwrite namespace team sandbox.omnia/full-root=allowed",
		FullRootRefusal("team", map[string]string{label: "true"}))
	assert.Contains(t, FullRootRefusal("team", map[string]string{label: "allowed", level: "restricted"}),
		"enforces the restricted Pod Security Standard: an administrator can allow it with "+
			"kubectl label --overwrite namespace team "+level+"=baseline")
}

func TestDecide_FullRoot_NeedsTheNamespacesPermission(t *testing.T) {
	claim := acquired()
	class := permissiveClass()
	class.FullRoot = true
	places := Places{Runtime: unlimited(), Claims: claimList{claim}, Classes: Classes{claim.Spec.ClassRef: class}}
	assert.NotNil(t, places.Decide().Placements[0].Create)

	places.FullRootRefusal = "no label"
	placed := places.Decide().Placements[0]
	assert.Nil(t, placed.Create)
	assert.Equal(t, failed(v1alpha1.ReasonFullRootNotAllowed, "no label"), placed.Verdict)

	class.FullRoot = false
	assert.NotNil(t, places.Decide().Placements[0].Create, "other classes need no permission")
}

func TestDifferingSetting_NoNetwork_MeetsRequireNoEgress(t *testing.T) {
	assert.Empty(t, DifferingSetting(settings{RequireNoEgress: true}, settings{NoNetwork: true}))
	assert.Equal(t, "requireNoEgress", DifferingSetting(settings{RequireNoEgress: true}, settings{}))
}

func TestResolve_ForEvaluations_ReservesWhatIsNamed_AlsoIfItIsTheClasssOwnLimit(t *testing.T) {
	class := permissiveClass()
	class.Evaluations = true
	for want, asked := range map[[2]string]settings{
		{"50m", "64Mi"}: {},
		{"1", "64Mi"}:   {CPU: quantity("1")},
		{"4", "8Gi"}:    {CPU: quantity("4"), Memory: quantity("8Gi")},
	} {
		spec, _ := resolveWith(class, asked)
		requests := texts(PlanOf(spec).Resources.Requests)
		assert.Equal(t, want, [2]string{requests["cpu"], requests["memory"]})
	}
}

func TestWithSettings_ForEvaluations_TheMembersOfAGroupShareTheCPURequest(t *testing.T) {
	class := permissiveClass()
	class.Evaluations = true
	class.Resources.Requests["cpu"] = *quantity("1")
	group := &v1alpha1.SandboxGroup{Members: make([]v1alpha1.GroupMember, 4)}
	for want, asked := range map[string]settings{"1": {}, "250m": {Group: group}, "2": {Group: group, CPU: quantity("2")}} {
		assert.Equal(t, want, WithSettings(class, asked).Resources.Requests.Cpu().String())
	}
}

func TestResolve_SharedMemory_NeedsFullRoot_AndReplacesTheClasssVolume(t *testing.T) {
	class := permissiveClass()
	class.Filesystem.Scratch[1].MountPath = "/dev/shm/"
	asked := settings{SharedMemory: quantity("1Gi")}
	_, verdict := resolveWith(class, asked)
	assert.Contains(t, verdict.Message, "settings.sharedMemory needs fullRoot")

	class.FullRoot = true
	spec, _ := resolveWith(class, asked)
	require.Len(t, spec.Class.Filesystem.Scratch, 2)
	assert.Equal(t, "1Gi", spec.Class.Filesystem.Scratch[1].SizeLimit.String())
	assert.Equal(t, "64Mi", class.Filesystem.Scratch[1].SizeLimit.String())
}
