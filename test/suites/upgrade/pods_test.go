package upgrade

import (
	"fmt"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// acquiresInstance returns the claim of an instance, without waiting for it.
func acquiresInstance(p actor.Person, session, instance, settings string) string {
	body := fmt.Sprintf(`{"spec": {"agentRuntime": "my-agent", "sessionID": %q, "handle": "shell/%s", `+
		`"waitSeconds": 0, "settings": {%s}}}`, session, instance, settings)
	return p.Does(`echo "$1" | kubectl create --raw `+actor.ClaimsPath+`/-/acquire -f - |
		grep -o 'my-agent-sbx-[a-z0-9]*' | head -1`, body)
}

const awaitClaims = "kubectl wait -n $NS sbclaim --all --for=condition=Ready --timeout=3m"

// leavesReusedPod leaves the second claim of a pod. check uses and ends that claim. Its pod has another release's tool
// server, so it is not handed over again, but the next pod is.
func leavesReusedPod(p actor.Person) (check func()) {
	p.Does("kubectl sandbox init -n $NS --pool 0 --reuse --image $1 --apply", framework.BusyboxImage)
	const endClaims = "kubectl delete sbclaim -n $NS --all"
	reusesPod := func() {
		assert.Contains(p.T, p.WithToken().RunsInSession("first", "ls file; echo first >file"), "No such file")
		p.Does(endClaims)
		p.Sees("Ready 1", "kubectl get sbx -n $NS -o 'jsonpath={..status.phase} {..spec.reuses}'")
		assert.Contains(p.T, p.WithToken().RunsInSession("second", "ls file; echo second >file"), "No such file")
		assert.Equal(p.T, "1", p.Does("kubectl get sbclaim -n $NS -o jsonpath={..status.reuses}"))
	}
	reusesPod()
	return func() {
		assert.Contains(p.T, p.WithToken().RunsInSession("second", "cat file"), `"stdout":"second\n"`)
		p.Does(endClaims)
		p.Sees("No resources found", "kubectl get sbx -n $NS")
		reusesPod()
	}
}

// leavesGroup leaves a member that serves a file. check fetches that file from the other member, and ends the group.
func leavesGroup(p actor.Person) (check func()) {
	p.Does(`kubectl label --overwrite namespace $NS \
		sandbox.omnia/full-root=allowed pod-security.kubernetes.io/enforce=baseline`)
	p.Does("kubectl sandbox init -n $NS --pool 0 --groups --image $1 --apply", framework.BusyboxImage)
	const group = `"group": {"members": [{"name": "default", "networks": [{"name": "back"}]},
		{"name": "web", "networks": [{"name": "back"}]}]}`
	acquiresInstance(p, "group", "default", group)
	web := acquiresInstance(p, "group", "web", group)
	p.Does(awaitClaims)
	p.RunsIn(web, "mkdir /srv-files; echo served >/srv-files/index.html; httpd -p 8000 -h /srv-files")
	return func() {
		assert.Contains(p.T, p.WithToken().RunsInSession("group", "wget -qO- http://web:8000"), `"stdout":"served\n"`)
		p.Does("kubectl delete sbclaim -n $NS $1", web)
		p.Sees("No resources found", "kubectl get sbclaim -n $NS")
	}
}

// leavesListOfHosts leaves a claim that reaches one of its two hosts. check finds that list in force, and replaces it.
func leavesListOfHosts(p actor.Person) (check func()) {
	p.Does("kubectl sandbox init -n $NS --pool 0 --transparent-network=false --allow a.example.com,b.example.com --image $1 --apply",
		framework.BusyboxImage)
	claim := acquiresInstance(p, "listed", "default", `"hosts": {"allow": ["a.example.com"]}`)
	p.Does(awaitClaims)
	return func() {
		const asks = `kubectl sandbox shell -n $NS $1 -- sh -c "$2"`
		p.Sees("HostNotListed", asks, claim, framework.ProxyGet("b.example.com")) // the proxy's pods are being replaced
		p.Sees("now reaches only b.example.com", "kubectl sandbox set-hosts -n $NS $1 b.example.com", claim)
		p.Sees("HostNotListed", asks, claim, framework.ProxyGet("a.example.com"))
	}
}
