package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// values maps the names of options to their values.
type values map[string]string

const on, off = "true", "false"

// defaults are the values of a new runtime. Any other option is empty. The server's --snapshot-max-size has room for
// a full disk.
var defaults = values{
	"image": "python:3.15-slim", "cpu": "1", "cpu-request": "50m", "memory": "2Gi", "disk": "8Gi", "disk-request": "",
	"pool": "1", "max-sandboxes": "10", "idle-timeout": "30m", "gpu-resource": nvidiaGPU,
}

// implied lists what an option brings with it when it is turned on. An earlier row takes precedence.
var implied = []struct {
	by string
	values
}{
	{"evaluations", values{
		"full-root": on, "snapshots": on, "groups": on, "gateway-only": on, "pool": "0", "max-sandboxes": "100",
		"cpu": "8", "cpu-request": "1", "memory": "16Gi", "disk": "50Gi",
		"images": "docker.io/*", "max-cpu": "16", "max-memory": "64Gi", "max-disk": "100Gi",
	}},
	{"work", values{"gateway-only": on, "cpu": "4", "memory": "4Gi"}},
	{"groups", values{"full-root": on, "gateway-only": on, "max-sandboxes": fmt.Sprint(v1alpha1.MaxGroupMembers)}},
	{"reuse", values{"gateway-only": on}},
	{"full-root", values{"disk-request": "256Mi"}},
	{"images", values{"max-cpu": "4", "max-memory": "8Gi", "max-disk": "20Gi"}},
}

// conflicts are the options that exclude each other, although the API would accept the result.
var conflicts = []struct{ one, other, why string }{
	{"e2b", "root", "with --e2b the user is named user. With --full-root, that user may use sudo"},
	{"e2b", "evaluations", "each task chooses its own user"},
	{"e2b", "project", "commands start either in the user's home or in the project"},
	{"e2b", "work", "commands start either in the user's home or in the project"},
	{"work", "project", "each folder is a project of its own"},
}

// has reports whether the objects differ from the default in an option.
func (o *objects) has(name string) bool {
	reset := o.clone()
	i := slices.IndexFunc(options, func(other option) bool { return other.name == name })
	_ = options[i].set(reset, defaults[name]) // a default is valid
	parts := func(of *objects) []any { return []any{of.class, of.registry, of.runtime, of.pool} }
	return !equality.Semantic.DeepEqual(parts(o), parts(reset))
}

// withImplied adds to the named values those that they imply, wherever the objects still have the default.
func withImplied(named values, o *objects) (values, error) {
	all := maps.Clone(named)
	isGiven := func(name string) bool { return all[name] != "" && all[name] != off }
	for _, row := range implied {
		if !isGiven(row.by) || o.has(row.by) {
			continue
		}
		for name, value := range row.values {
			if all[name] == "" && !o.has(name) {
				all[name] = value
			}
		}
	}
	isOn := func(name string) bool { return isGiven(name) || all[name] == "" && o.has(name) }
	for _, c := range conflicts {
		isAskedFor := isGiven(c.one) || isGiven(c.other)
		if isAskedFor && isOn(c.one) && isOn(c.other) {
			return nil, fmt.Errorf("--%s and --%s cannot be combined, because %s: give only one of them, and if the "+
				"runtime has the other, turn that off or choose another name", c.one, c.other, c.why)
		}
	}
	return all, nil
}

// set applies the values in the order of the options.
func (o *objects) set(chosen values) error {
	for _, option := range options {
		if value, given := chosen[option.name]; given {
			if err := option.set(o, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// usualMemoryRequest returns what init reserves for a class. A caller's larger sandbox keeps the proportion.
func usualMemoryRequest(class *v1alpha1.SandboxClassSpec) resource.Quantity {
	const least, mostForEvaluations, share = 64 << 20, 256 << 20, 8
	bytes := int64(least)
	if class.FullRoot {
		bytes = max(class.Resources.Limits.Memory().Value()/share>>20<<20, least)
	}
	if class.Evaluations {
		bytes = min(bytes, mostForEvaluations)
	}
	return *resource.NewQuantity(bytes, resource.BinarySI)
}

// fitSizes keeps the class's own size within what a caller may ask for, who would otherwise get more by asking for
// nothing, and each request within its limit. A value that the command line names does not give way.
func (o *objects) fitSizes(named, chosen values) error {
	resources := o.spec().Resources
	for _, size := range []size{cpu, memory, disk} {
		most := *size.maximum(cmp.Or(o.spec().AllowedSettings, &allowed{}))
		own, maximum := size.name, "max-"+size.name
		limit := resources.Limits[size.resource]
		switch {
		case most == nil, limit.Cmp(*most) <= 0, chosen[own]+chosen[maximum] == "":
		case named[maximum] == "":
			*most = limit
		case named[own] == "":
			limit = *most
			resources.Limits[size.resource] = limit
		default:
			return fmt.Errorf("--%s is %s, which is more than --%s of %s: lower the one, or raise the other",
				own, &limit, maximum, most)
		}
		if !limit.IsZero() && limit.Cmp(resources.Requests[size.resource]) < 0 && named[own+"-request"] == "" {
			resources.Requests[size.resource] = limit
		}
	}
	return nil
}
