// Package settings parses the flags that choose a sandbox's image, size, volumes and environment.
package settings

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

// Flags are the flags that become the settings of an acquire or a build.
type Flags struct {
	env, hosts, volumes      []string
	gpus                     int32
	image, cpu, memory, disk string
	Snapshot                 string
	noNetwork                bool
}

const ifAllowed = ", if the class's allowedSettings cover it"

// AddFlags adds all the flags.
func (s *Flags) AddFlags(flags *pflag.FlagSet) {
	flags.StringArrayVarP(&s.env, "env", "e", nil, "Set the environment variable `NAME=VALUE` in the sandbox. "+
		"NAME alone copies its local value. May be repeated")
	flags.StringVar(&s.image, "image", "", "Use this image"+ifAllowed)
	flags.StringVar(&s.Snapshot, "snapshot", "",
		"Start with the files and the image of the snapshot with this `NAME` or ID")
	flags.StringSliceVar(&s.hosts, "hosts", nil,
		"Let the sandbox reach only these `HOSTS` of its Connections, separated by commas")
	flags.StringArrayVar(&s.volumes, "volume", nil,
		"Mount one of the class's volumes, as `NAME[:PATH][:ro]`. May be repeated")
	flags.Int32Var(&s.gpus, "gpus", 0, "Use this many GPUs, if the class allows that")
	s.AddSizeFlags(flags)
}

// AddSizeFlags adds the flags that a build has too.
func (s *Flags) AddSizeFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.cpu, "cpu", "", "Use this CPU limit, such as 2 or 500m"+ifAllowed)
	flags.StringVar(&s.memory, "memory", "", "Use this memory limit, such as 2Gi"+ifAllowed)
	flags.StringVar(&s.disk, "disk", "", "Use this disk limit, such as 10Gi"+ifAllowed)
	flags.BoolVar(&s.noNetwork, "no-network", false,
		"Give the sandbox none of the Connections, Services and DNS of its class")
}

// Parse returns nil if no flag asks for a setting. A flag with an empty value is an error, because a script's unset
// variable would otherwise select the class's image or size.
func (s *Flags) Parse(flags *pflag.FlagSet) (*v1alpha1.SandboxSettings, error) {
	if flags.Changed("snapshot") && s.Snapshot == "" {
		return nil, errors.New("--snapshot is empty: give a name or an ID that kubectl sandbox snapshots lists")
	}
	out := &v1alpha1.SandboxSettings{Image: s.image, NoNetwork: s.noNetwork, Snapshot: s.Snapshot, GPUs: s.gpus}
	for _, value := range s.volumes {
		mount, err := ParseVolume("--volume", value)
		if err != nil {
			return nil, err
		}
		out.Volumes = append(out.Volumes, mount)
	}
	if flags.Changed("hosts") {
		out.Hosts = &v1alpha1.AllowedHosts{Allow: s.hosts}
	}
	var envErr, imageErr, cpuErr, memoryErr, diskErr error
	out.Variables, envErr = ParseVariables("--env", s.env)
	if flags.Changed("image") {
		imageErr = CheckImage(s.image)
	}
	if flags.Changed("cpu") {
		out.CPU, cpuErr = ParseCPU("--cpu", s.cpu, validation.MinCPU)
	}
	if flags.Changed("memory") {
		out.Memory, memoryErr = ParseSize("--memory", s.memory, validation.MinSize)
	}
	if flags.Changed("disk") {
		out.Disk, diskErr = ParseSize("--disk", s.disk, validation.MinSize)
	}
	if err := cmp.Or(envErr, imageErr, cpuErr, memoryErr, diskErr); err != nil {
		return nil, err
	}
	if len(out.Variables) == 0 && out.ToConfirm() == nil {
		return nil, nil
	}
	return out, nil
}

// ParseVariables returns the variables of a repeated flag such as --env.
func ParseVariables(flagName string, flags []string) (map[string]string, error) {
	variables := map[string]string{}
	for _, flag := range flags {
		name, value, given := strings.Cut(flag, "=")
		if !given {
			if value, given = os.LookupEnv(name); !given {
				return nil, fmt.Errorf("%s names %.40q, which is not set in your environment: "+
					"set it, or write NAME=VALUE", flagName, name)
			}
		}
		variables[name] = value
	}
	return variables, nil
}
