package manual

import (
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

// TestManual_OnARelease follows the pages that need nothing but the default installation.
func TestManual_OnARelease(t *testing.T) {
	p := actor.Newcomer(t).Installs(t, actor.ApplyInstallYAML)
	require.NoError(t, p.LoadDebianImage(t.Context()))
	p.UsesZsh = true
	const inCheckout = `ln -s "$ROOT/clients" .`
	t.Run("pages", func(t *testing.T) {
		t.Run("review.md", func(t *testing.T) {
			t.Parallel()
			const printed = "$(kubectl get projectversions --field-selector status.proposal.state=Pending -o " +
				"jsonpath={..%s})"
			pages.Follows(p.In(t), "use/review.md", inCheckout,
				"PROPOSAL", fmt.Sprintf(printed, "metadata.name"), "DIGEST", fmt.Sprintf(printed, "digest"))
		})
		t.Run("kubernetes-api.md", func(t *testing.T) {
			t.Parallel()
			pages.Follows(p.In(t), "use/kubernetes-api.md", "", "go run ./", `go -C "$ROOT" run ./`)
		})
		t.Run("README.md", func(t *testing.T) {
			t.Parallel()
			p := p.In(t).Inits()
			pages.Follows(p, "../README.md", "kubectl config set-context --current --namespace=$NS",
				"namespaces/default/", "namespaces/"+p.NS+"/")
		})
		for _, page := range []string{"workspaces.md", "agent-sessions.md", "snapshots.md"} {
			t.Run(page, func(t *testing.T) {
				t.Parallel()
				pages.Follows(p.In(t), "use/"+page, inCheckout)
			})
		}
	})
	p.Removes("v0.0.1", actor.DeleteInstallYAML)
}

// TestManual_WithMockHosts follows the pages that need hosts outside the cluster, which only the local overlay can reach.
func TestManual_WithMockHosts(t *testing.T) {
	actor.NewCoder(t).RunsInParallel(map[string]func(actor.Coder){
		"frameworks.md": connectsAFramework,
		"network.md":    allowsNetworkAccess,
	})
}

// allowsNetworkAccess uses the git host and the package host, whose certificate authority is private.
func allowsNetworkAccess(c actor.Coder) {
	trusted := " --ca-file " + c.Hosts.CAFile
	pages.Follows(c.Person, "use/network.md", "", "YOUR_TOKEN", doubles.ForgeKey,
		"allow "+doubles.ForgeHost, "allow "+doubles.ForgeHost+trusted, "allow "+doubles.PackagesHost, "allow "+doubles.PackagesHost+trusted)
}

func connectsAFramework(c actor.Coder) {
	node, err := c.InstallE2BClients(c.T.Context())
	c.Needs(err)
	model := httptest.NewServer(doubles.Model{Command: "python3 -c 'print(2 ** 100)'"})
	defer model.Close()
	pages.Follows(c.Person, "use/frameworks.md", fmt.Sprintf(`ln -s "$ROOT/test/e2b/node_modules" .
		export PATH=%q:$PATH OPENAI_BASE_URL=%s OPENAI_API_KEY=unused OPENAI_AGENTS_DISABLE_TRACING=1`, filepath.Dir(node), model.URL))
}
