package setup

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
)

const (
	// poolGrowth is how far a new pool grows with demand.
	poolGrowth = 5
	e2bUser    = "user"
	nvidiaGPU  = "nvidia.com/gpu"

	eachSandbox, choices = "The sandbox", "What a caller may choose"
)

type optionKind int

const (
	text optionKind = iota
	list
	toggle
)

// option is one thing that init can change in the objects. Without a group, it has no flag.
type option struct {
	group, name string
	kind        optionKind
	// set must accept the option's default, and change nothing in objects that have the value already.
	set   func(o *objects, value string) error
	usage string
}

var options = []option{
	{"Presets", "e2b", toggle, userNamed(e2bUser),
		"Match what code written for E2B expects: the user is named user, and works in /home/user"},
	{"Presets", "evaluations", toggle, switchOf(func(c *class) *bool { return &c.Evaluations }),
		"Run benchmarks that were written for Docker, with full root, groups, any image of Docker Hub, larger sizes " +
			"and no pool. It needs --internet, --allow or --no-network"},
	{"Presets", "work", toggle, setWork,
		"Prepare for kubectl sandbox work, with 4 CPUs, 4Gi of memory and no Service. The default name is work"},
	{"Presets", "project", text, setProject, "Start each sandbox with a copy of the project of this `NAME` in /work. " +
		"Its changes reach the project only when somebody approves them"},

	{eachSandbox, "image", text, setImage, "The `IMAGE` of the sandboxes"},
	{eachSandbox, "cpu", text, cpu.setLimit, "The most `CPUS` that a sandbox uses"},
	{eachSandbox, "cpu-request", text, cpu.setRequest,
		"The `CPUS` that are reserved for it. With the default, many fit on a node, and a busy node slows them down"},
	{eachSandbox, "memory", text, memory.setLimit, "The `SIZE` of its memory"},
	{eachSandbox, "disk", text, disk.setLimit,
		"The `SIZE` of all that it writes, apart from a workspace and data volumes"},
	{"", "disk-request", text, disk.setRequest, ""},
	{eachSandbox, "workdir", text, setWorkdir, "Start commands in this `FOLDER` of the image, instead of /work"},
	{eachSandbox, "root", toggle, userNamed(v1alpha1.RootUser),
		"Run as root, in a user namespace and without capabilities"},
	{eachSandbox, "full-root", toggle, switchOf(func(c *class) *bool { return &c.FullRoot }),
		"Run as root with a container's usual capabilities, in a user namespace, so that system packages, su and " +
			"sudo work. An administrator must allow this for the namespace"},
	{eachSandbox, "snapshots", toggle, setSnapshots,
		"Let callers suspend and fork sandboxes, and take snapshots. It is on in every class without a workspace"},

	{"Capacity", "pool", text, setPool, "Keep at least this `NUMBER` of sandboxes ready, and more while many " +
		"conversations begin. 0 removes the pool"},
	{"Capacity", "max-sandboxes", text, setMaxSandboxes, "The largest `NUMBER` of sandboxes at once. Further ones wait"},
	{"Capacity", "idle-timeout", text, setIdleTimeout, "End a sandbox that was not used for this `DURATION`"},
	{"Capacity", "gateway-only", toggle, switchOf(func(c *class) *bool { return &c.GatewayOnly }),
		"Give sandboxes no Service, so that only the gateway and kubectl sandbox reach them"},
	{"Capacity", "reuse", toggle, switchOf(func(c *class) *bool { return &c.Reuse }),
		"Clean the pod of a sandbox that has ended, and give it to the next. It implies --gateway-only"},

	{choices, "images", list, setImages, "Any image that matches one of these `PATTERNS`, such as " +
		"registry.example.com/team-a/*. It also permits 4 CPUs, 8Gi of memory and 20Gi of disk"},
	{choices, "max-cpu", text, cpu.setMaximum, "Up to this many `CPUS`"},
	{choices, "max-memory", text, memory.setMaximum, "Memory up to this `SIZE`"},
	{choices, "max-disk", text, disk.setMaximum, "A disk up to this `SIZE`"},
	{choices, "max-gpus", text, setMaxGPUs, "Up to this `NUMBER` of GPUs"},
	{choices, "gpu-resource", text, setGPUResource, "The extended `RESOURCE` that is a GPU on the nodes"},
	{choices, "groups", toggle, setGroups, "Groups of sandboxes that reach each other, such as an " +
		"application and its database. It implies --full-root and --gateway-only"},
}

type (
	class   = v1alpha1.SandboxClassSpec
	allowed = v1alpha1.AllowedSettings
	setter  = func(o *objects, value string) error
)

func (o option) addFlag(groups *cli.FlagGroups) {
	switch {
	case o.group == "":
	case o.kind == toggle:
		groups.Named(o.group).Bool(o.name, false, o.usage)
	case o.kind == list:
		groups.Named(o.group).StringSlice(o.name, nil, o.usage)
	default:
		groups.Named(o.group).String(o.name, defaults[o.name], o.usage)
	}
}

// namedValues refuses an empty value, which is more often an unset variable than a wish to remove something.
func namedValues(flags *pflag.FlagSet) (values, error) {
	named := values{}
	for _, option := range options {
		if !flags.Changed(option.name) {
			continue
		}
		value := flags.Lookup(option.name).Value
		named[option.name] = value.String()
		if items, isList := value.(pflag.SliceValue); isList {
			named[option.name] = strings.Join(items.GetSlice(), ",")
		}
		if named[option.name] == "" && option.name != "workdir" {
			return nil, fmt.Errorf("--%s is empty: give it a value, or leave it out", option.name)
		}
	}
	return named, nil
}

func switchOf(field func(*class) *bool) setter {
	return func(o *objects, value string) error {
		*field(o.spec()) = value == on
		return nil
	}
}

func userNamed(name string) setter {
	return func(o *objects, value string) error {
		has := o.hasUser(name)
		switch {
		case value == on && !has:
			o.spec().User = &v1alpha1.ClassUser{Name: name}
		case value != on && has:
			o.spec().User = nil
		}
		return nil
	}
}

func (o *objects) hasUser(name string) bool {
	return o.spec().User != nil && o.spec().User.Name == name
}

func setImage(o *objects, value string) error {
	o.spec().Image = value
	return settings.CheckImage(value)
}

func setWorkdir(o *objects, value string) error {
	o.spec().WorkingDir = value
	return nil
}

func setSnapshots(o *objects, value string) error {
	o.spec().Snapshots = nil
	if value != "" {
		o.spec().Snapshots = new(value == on)
	}
	return nil
}

func setWork(o *objects, value string) error {
	has := o.spec().Projects != nil
	switch {
	case value == on && !has:
		o.spec().Projects = &v1alpha1.ClassProjects{HomePath: sandboxHome}
		o.declared().TargetPath = path.Join("folders", o.runtime.Name)
	case value != on && has:
		o.spec().Projects = nil
		o.declared().TargetPath = ""
	}
	return nil
}

func setProject(o *objects, value string) error {
	if value == "" {
		if o.spec().Projects == nil {
			o.declared().TargetPath = ""
		}
		return nil
	}
	if problems := validation.IsDNS1123Label(value); len(problems) > 0 {
		return fmt.Errorf("--project is %q: %s", value, problems[0])
	}
	o.declared().TargetPath = path.Join("projects", value)
	return nil
}

// size is a resource that a class limits and requests, and for which a caller may ask.
type size struct {
	name     string
	resource corev1.ResourceName
	least    string
	parse    func(flag, value string, least resource.Quantity) (*resource.Quantity, error)
	maximum  func(*allowed) **resource.Quantity
}

var (
	cpu = size{"cpu", corev1.ResourceCPU, "50m", settings.ParseCPU,
		func(a *allowed) **resource.Quantity { return &a.MaxCPU }}
	memory = size{"memory", corev1.ResourceMemory, "64Mi", settings.ParseSize,
		func(a *allowed) **resource.Quantity { return &a.MaxMemory }}
	disk = size{"disk", corev1.ResourceEphemeralStorage, "1Mi", settings.ParseSize,
		func(a *allowed) **resource.Quantity { return &a.MaxDisk }}
)

func (s size) setIn(list corev1.ResourceList, flag, value string) (err error) {
	amount := &resource.Quantity{}
	if value != "" {
		amount, err = s.parse(flag, value, resource.MustParse(s.least))
	}
	if err == nil {
		list[s.resource] = *amount
	}
	return err
}

func (s size) setLimit(o *objects, value string) error {
	return s.setIn(o.spec().Resources.Limits, "--"+s.name, value)
}

func (s size) setRequest(o *objects, value string) error {
	return s.setIn(o.spec().Resources.Requests, "--"+s.name+"-request", value)
}

// editAllowed leaves the class without allowedSettings if they are empty.
func (o *objects) editAllowed(edit func(*allowed)) {
	a := cmp.Or(o.spec().AllowedSettings, &allowed{})
	edit(a)
	if len(a.Images) == 0 && !a.Groups && cmp.Or(a.MaxCPU, a.MaxMemory, a.MaxDisk) == nil {
		a = nil
	}
	o.spec().AllowedSettings = a
}

func (s size) setMaximum(o *objects, value string) (err error) {
	var amount *resource.Quantity
	if value != "" {
		amount, err = s.parse("--max-"+s.name, value, resource.MustParse(s.least))
	}
	o.editAllowed(func(a *allowed) { *s.maximum(a) = amount })
	return err
}

func setImages(o *objects, value string) error {
	var patterns []string
	if value != "" {
		patterns = strings.Split(value, ",")
	}
	o.editAllowed(func(a *allowed) { a.Images = patterns })
	return nil
}

func setGroups(o *objects, value string) error {
	o.editAllowed(func(a *allowed) { a.Groups = value == on })
	if value == on {
		for _, limit := range []**int32{&o.declared().MaxInstances, &o.runtime.Spec.Sandbox.MaxPerSession} {
			*limit = new(max(ptr.Deref(*limit, 0), v1alpha1.MaxGroupMembers))
		}
	}
	return nil
}

func parseCount(flag, value string, least, most int64) (int32, error) {
	count, err := strconv.ParseInt(cmp.Or(value, "0"), 10, 32)
	if err != nil || count < least || count > most {
		return 0, fmt.Errorf("--%s is %q: give a number from %d to %d", flag, value, least, most)
	}
	return int32(count), nil
}

func setMaxGPUs(o *objects, value string) error {
	count, err := parseCount("max-gpus", value, 0, 64)
	if count == 0 {
		o.spec().GPUs = nil
		return err
	}
	o.spec().GPUs = cmp.Or(o.spec().GPUs, &v1alpha1.ClassGPUs{Resource: nvidiaGPU})
	o.spec().GPUs.Max = count
	return nil
}

func setGPUResource(o *objects, value string) error {
	if o.spec().GPUs != nil {
		o.spec().GPUs.Resource = corev1.ResourceName(value)
	} else if value != nvidiaGPU {
		return errors.New("--gpu-resource needs --max-gpus: say how many a sandbox may have")
	}
	return nil
}

func setPool(o *objects, value string) error {
	replicas, err := parseCount("pool", value, 0, 1000)
	if replicas == 0 {
		o.pool = nil
		return err
	}
	o.pool = cmp.Or(o.pool, &v1alpha1.SandboxPool{
		ObjectMeta: metav1.ObjectMeta{Name: o.runtime.Name + "-" + o.sandbox},
		Spec: v1alpha1.SandboxPoolSpec{
			AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: o.runtime.Name}, Sandbox: o.sandbox,
			MaxReplicas: new(int32(poolGrowth)),
		},
	})
	o.pool.Spec.Replicas = &replicas
	if most := o.pool.Spec.MaxReplicas; most != nil {
		*most = max(*most, replicas)
	}
	return nil
}

func setMaxSandboxes(o *objects, value string) error {
	count, err := parseCount("max-sandboxes", value, 1, 1_000_000)
	o.runtime.Spec.Sandbox.MaxConcurrent = &count
	return err
}

func setIdleTimeout(o *objects, value string) error {
	timeout, err := time.ParseDuration(value)
	if err != nil || timeout < time.Second {
		return fmt.Errorf("--idle-timeout is %q: give a duration of at least 1s, such as 30m or 24h", value)
	}
	o.runtime.Spec.Sandbox.IdleTimeout = &metav1.Duration{Duration: timeout}
	return nil
}
