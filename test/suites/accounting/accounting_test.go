package accounting

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

const serverLog = "kubectl logs -n sandbox-system sandbox-apiserver-0"

func TestAccounting(t *testing.T) {
	p := actor.Newcomer(t)
	p.Does(`ln -s "$(GOWORK=off go -C "$ROOT/hack/release" tool -n helm)" helm`)
	p = p.Installs(t, `helm install omnia-sandboxes v0.0.1/omnia-sandboxes-0.0.1.tgz -n omnia-sandboxes --create-namespace \
		--set crds=true,monitoring.callLog=true,monitoring.auditLog=true`)

	t.Run("two teams, by the page alone", func(t *testing.T) { accountsForTeams(p.In(t), p.In(t)) })
	t.Run("a namespace that is deleted", func(t *testing.T) {
		p := p.In(t).Inits()
		p.WithToken().RunsInSession("doomed", "true")
		p.Does("kubectl delete namespace $NS")
		assert.Regexp(t, `"session":"doomed".*"image":"[^"]+busybox.*"cause":"Deleted"`, p.Does(serverLog))
	})
	t.Run("a record that a server did not finish", func(t *testing.T) { recoversRecord(p.In(t).Inits()) })
	p.Removes("v0.0.1", "helm uninstall omnia-sandboxes -n omnia-sandboxes --wait")
}

// accountsForTeams lets one sandbox go idle, releases one and deletes one, and then follows the page.
func accountsForTeams(a, b actor.Person) {
	a.Inits().WithToken().RunsInSession("idle", "ls")
	a.Does(`kubectl patch -n $NS agentruntime my-agent --type=merge -p '{"spec": {"sandbox": {"idleTimeout": "5s"}}}'`)
	agent := b.Inits().WithToken()
	agent.RunsInSession("deleted", "rm -rf build")
	b.Does("kubectl delete sbclaim -n $NS --all")
	agent.RunsInSession("released", "ls")
	b.Does(`echo '{"spec": {"agentRuntime": "my-agent", "sessionID": "released"}}' |
		kubectl create --raw ` + actor.ClaimsPath + "/-/release -f -")
	a.Sees("has ended", "kubectl sandbox why -n $NS idle")
	b.Sees("has ended", "kubectl sandbox why -n $NS released")

	// The page shows sorted output, so the teams must sort as their names there do.
	const renames = `kubectl() { command kubectl "${@/#team-a/$A}" | sed "s/$A/team-a/g; s/$B/team-b/g"; }`
	pages.Follows(a, "operate/monitoring.md", "A="+a.NS+" B="+b.NS+"\n"+renames)
}

// recoversRecord removes an Event, as if the server had died before it created that, and kills the server.
func recoversRecord(p actor.Person) {
	p.WithToken().RunsInSession("lost", "true")
	p.WithToken().RunsInSession("kept", "true")
	p.Does("kubectl delete sbclaim -n $NS --all")
	p.Sees("has ended", "kubectl sandbox why -n $NS kept")
	p.Sees("deleted", "kubectl delete events -n $NS -l omnia.altairalabs.ai/sandbox-session=lost")

	p.Does("kubectl delete pod -n sandbox-system sandbox-apiserver-0 --grace-period=1")

	assert.Regexp(p.T, `(?s)\(Unknown\).*Creator: +\S+my-agent-facade.*Image: +\S+busybox`,
		p.Sees("has ended", "kubectl sandbox why -n $NS lost"))
	log := p.Does(serverLog)
	assert.Regexp(p.T, `"session":"lost".*"recovered":true`, log)
	assert.NotContains(p.T, log, `"session":"kept"`)
}
