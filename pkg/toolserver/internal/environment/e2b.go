package environment

import (
	"net/http"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// E2bVariablesFile has the variables by which a program recognises E2B's sandboxes, for Exec and for a restart.
const E2bVariablesFile = "/dev/shm/.sandbox-e2b-variables"

// NoteE2B sets the variables that E2B's sandboxes have, before it serves a request of one of E2B's SDKs. The gateway
// names the sandbox in each of those, so a pooled or a new pod needs no other delivery.
func NoteE2B(e2b *Variables, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("E2b-Sandbox-Id")
		template := r.Header.Get("E2b-Template-Id")
		if id != "" && template != "" {
			named := process.Environment{"E2B_SANDBOX=true", "E2B_SANDBOX_ID=" + id, "E2B_TEMPLATE_ID=" + template}
			if known, _ := e2b.Get(); !slices.Equal(known, named) { // they are not awaited
				e2b.Set(named)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// missingFrom returns the variables that env does not set.
func (v *Variables) missingFrom(env process.Environment) process.Environment {
	values, _ := v.Get() // it fails only if they are awaited
	return slices.DeleteFunc(slices.Clone(values), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.ContainsFunc(env, func(set string) bool { return strings.HasPrefix(set, name+"=") })
	})
}
