package setup

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// passOwnCredentials returns the changes that --own-credentials makes to the Connections that allow the hosts already.
// It changes no Connection that has further hosts, or that other runtimes may use.
func (o *allowOptions) passOwnCredentials(g *grant) (changes []change, _ error) {
	isUnnamed := func(host string) bool { return !slices.Contains(o.hosts, host) }
	for _, c := range g.bound {
		isCovered := func(host string) bool { return patterns.Covers(c.Spec.Hosts, host) }
		passes := c.Spec.ClientCredentials == v1alpha1.ClientCredentialsKeep || c.Spec.TLS == v1alpha1.TLSPassthrough
		switch {
		case !o.ownCredentials, passes, !slices.ContainsFunc(o.hosts, isCovered):
			continue
		case len(c.Spec.Credentials) > 0:
			return nil, fmt.Errorf("the Connection %s adds a credential, so it cannot pass on the sandbox's own: "+
				"remove the host with kubectl edit connection %[1]s, and run this again", c.Name)
		case !strings.HasPrefix(c.Name, g.runtime.Name+"-"):
			return nil, fmt.Errorf("other runtimes may use the Connection %s: to change it for all of them, "+
				"set clientCredentials: Keep with kubectl edit connection %[1]s", c.Name)
		case slices.ContainsFunc(c.Spec.Hosts, isUnnamed), o.hasSettings():
			return nil, fmt.Errorf("the flag would change the Connection %s for all its hosts: to do that, run "+
				"kubectl sandbox allow --runtime %s --own-credentials '%s'",
				c.Name, g.runtime.Name, strings.Join(c.Spec.Hosts, "' '"))
		}
		patch := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"clientCredentials": "Keep"}}`))
		changes = append(changes, change{c, patch, "Connection " + c.Name + " now passes on the sandbox's own credentials"})
	}
	return changes, nil
}
