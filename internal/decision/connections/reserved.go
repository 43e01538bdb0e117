package connections

import (
	"path"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// reserved refuses a Connection's variable that the class sets, or that points into a directory of HOME into which one
// of the class's does.
func reserved(class *v1alpha1.SandboxClassSpec, c *v1alpha1.Connection) *Refusal {
	home, _ := valueOf(class.Env, "HOME")
	for _, e := range c.Spec.Env {
		directory := directoryOfHome(home, e.Value)
		for _, own := range class.Env {
			switch {
			case own.Name == e.Name:
				return refuse(v1alpha1.StatusReasonConnectionVariableReserved, "Connection %s sets %s, which the class sets itself: drop it from one of the two", c.Name, e.Name)
			case directory != "" && directory == directoryOfHome(home, own.Value):
				return refuse(v1alpha1.StatusReasonConnectionVariableReserved,
					"Connection %s points %s into the directory %s of HOME, which the class uses for %s: choose another", c.Name, e.Name, directory, own.Name)
			}
		}
	}
	return nil
}

// directoryOfHome is the directory directly under HOME into which a value points; empty if there is none. home is empty if the class does not set it.
func directoryOfHome(home, value string) string {
	for _, prefix := range []string{"~", "$HOME", "${HOME}", strings.TrimSuffix(path.Clean(home), "/")} {
		if below, found := strings.CutPrefix(path.Clean(value), prefix+"/"); found {
			directory, _, _ := strings.Cut(below, "/")
			return directory
		}
	}
	return ""
}

func valueOf(env []v1alpha1.EnvVar, name string) (string, bool) {
	for _, e := range env {
		if e.Name == name {
			return e.Value, true
		}
	}
	return "", false
}
