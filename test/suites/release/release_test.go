package release

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

func TestRelease(t *testing.T) {
	p := actor.Newcomer(t)
	p.Releases("v0.0.2")

	t.Run("by install.yaml", func(t *testing.T) {
		p := p.Installs(t, actor.ApplyInstallYAML)
		var streams sync.WaitGroup // they only wait
		streams.Go(func() { t.Run("streams", func(t *testing.T) { readsStreams(p.In(t)) }) })
		for name, test := range map[string]func(actor.Person){"commands": works, "why": asksWhy, "the example": runsExample} {
			t.Run(name, func(t *testing.T) { test(p.In(t).Inits()) })
		}
		t.Run("the gateway", func(t *testing.T) { usesGateway(p.In(t)) })
		streams.Wait()
		upgrades(p, "kubectl apply --server-side -f v0.0.2/install.yaml")
		p.Removes("v0.0.2", actor.DeleteInstallYAML)
	})
	t.Run("by the chart", func(t *testing.T) {
		p.Does(`ln -s "$(GOWORK=off go -C "$ROOT/hack/release" tool -n helm)" helm`)
		p := p.Installs(t, "helm install omnia-sandboxes v0.0.1/omnia-sandboxes-0.0.1.tgz -n omnia-sandboxes --create-namespace --set crds=true")
		t.Run("a team's chart", func(t *testing.T) { waitsWithHelm(p.In(t)) })
		upgrades(p, "helm upgrade omnia-sandboxes v0.0.2/omnia-sandboxes-0.0.2.tgz -n omnia-sandboxes --reset-then-reuse-values")
		p.Removes("v0.0.2", "helm uninstall omnia-sandboxes -n omnia-sandboxes --wait")
	})
}

func upgrades(p actor.Person, command string) {
	claim := p.Keeps()
	p.Does(command + "; kubectl rollout status -n sandbox-system statefulset/sandbox-apiserver --timeout=3m")
	p.Sees("Client Version: v0.0.1\nServer Version: v0.0.2", "kubectl sandbox version")
	p.Sees("only some time after a pod has started", "kubectl sandbox version")
	p.Does("kubectl rollout status -n sandbox-system deployment/sandbox-gateway --timeout=3m")
	p.Does(actor.AwaitStore)
	p.Sees(claim, "kubectl sandbox ls -n $NS")
	const pod = `kubectl get sbx -n $NS --field-selector spec.claimRef.name=$1 -o 'jsonpath={..status.podName} {..spec.toolsImage}'`
	assert.Regexp(p.T, `sandbox-tools:v0\.0\.2$`, p.Does(pod, p.Keeps()), "a new sandbox")
	assert.Regexp(p.T, `-0 \S+sandbox-tools:v0\.0\.1$`, p.Does(pod, claim), "one that ran has its first pod")
	assert.Equal(p.T, "kept", p.Does("kubectl sandbox shell -n $NS $1 -- cat file", claim))
}
