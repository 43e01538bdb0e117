package main

import (
	"fmt"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// next ends the story with what a person can try by hand. Everything is left as it is for that.
func next(s *story, c *framework.Cluster) {
	fmt.Fprintf(s.out, `
What to try next, in this folder. The cluster and the server keep running.

   export KUBECONFIG=%[1]s PATH=%[2]s:$PATH

   kubectl sandbox run                                           # a shell in a new sandbox
   kubectl sandbox ls -A                                         # and then: kubectl sandbox why NAME -n NAMESPACE
   kubectl sandbox fork CLAIM --count 3 -n %[8]s             # more forks of a claim in that namespace
   kubectl explain sandboxclaim.spec --api-version=sandbox.omnia/v1alpha1
   kubectl get sbclaim -n %[3]s --watch
   kubectl get sbx -n %[3]s --output wide
   kubectl create --raw %[4]s -f %[5]s
   kubectl describe sbclaim -n %[3]s
   kubectl delete pod -n %[3]s -l omnia.altairalabs.ai/sandbox-agent-runtime=%[6]s    # another takes its place, at the same address
   kubectl delete sbx -n %[3]s --all                             # each claim gets a new one, and the pool is filled again
   kubectl scale sbp/shell -n %[3]s --replicas=4                 # keep four sandboxes ready
   kubectl edit csbc shell-small                                 # changes only sandboxes that are created later
   kubectl auth can-i create sandboxclaims.sandbox.omnia --subresource=acquire -n %[3]s --as=system:serviceaccount:%[3]s:%[7]s

   kubectl events --for agentsession/fix-4790
   kubectl delete ags fix-4790; kubectl apply -f manifests/samples/session; kubectl get ags --watch

   kubectl logs -n sandbox-system sandbox-apiserver-0            # the server's own
   kubectl delete pod -n sandbox-system sandbox-apiserver-0      # it comes back with its claims; the sandboxes keep running

   go run ./test/demo            # all of this again
   go run ./test/demo tracker    # simulate tracker.example.com, for: kubectl sandbox run online -n %[3]s
   go run ./test/demo forum      # simulate forum.example.com, for: kubectl sandbox enrol forum -n %[3]s
   go run ./test/demo stop       # stop the server
   go run ./hack/cluster down    # delete the cluster

To see all of this in your browser, run the export line above, and then:

   kubectl sandbox ui -A
`, c.Info.Kubeconfig(), strings.TrimSuffix(c.Info.Bin("kubectl"), "/kubectl"), namespace, acquirePath, requestFile,
		runtimeName, facade, forkNamespace)
}
