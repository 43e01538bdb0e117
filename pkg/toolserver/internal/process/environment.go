package process

import (
	"maps"
	"slices"
	"strings"
)

// Environment is a list of NAME=value. The last entry of a name counts.
type Environment []string

func (e Environment) lookup(name string) (string, bool) {
	for _, variable := range slices.Backward(e) {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value, true
		}
	}
	return "", false
}

// Get returns the value of a variable; nothing if it is not set.
func (e Environment) Get(name string) string {
	value, _ := e.lookup(name)
	return value
}

// Set adds or replaces a variable.
func (e *Environment) Set(name, value string) {
	e.Unset(name)
	*e = append(*e, name+"="+value)
}

// Unset removes a variable.
func (e *Environment) Unset(name string) {
	*e = slices.DeleteFunc(*e, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
}

// SetDefault leaves a variable of the image or the class as it is.
func (e *Environment) SetDefault(name, value string) {
	if _, isSet := e.lookup(name); !isSet {
		e.Set(name, value)
	}
}

// EnvironmentOf returns these variables, sorted by name.
func EnvironmentOf(values map[string]string) (env Environment) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		env = append(env, name+"="+values[name])
	}
	return env
}
