// Package python tests E2B's Python SDKs, and the frameworks that are built on them, against the real server, gateway
// and tool server. It installs some 250 packages, so only make test-full runs it.
package python

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestMain(m *testing.M) {
	flag.Parse()
	// The harness runs this binary a second time, without a network. By then the script has nothing left to do.
	if !testing.Short() {
		if output, err := exec.Command("./install.sh").CombinedOutput(); err != nil {
			fmt.Printf("install.sh: %v\n%s", err, output)
			os.Exit(1)
		}
	}
	harness.PreviewDomain = harness.Domain
	os.Exit(harness.Main(m))
}

// pytest runs the environment $1 on the remaining arguments. No plugin is loaded unless pytest.ini names it.
const pytest = `cd test/e2b/python; unset PYTHONPATH
export PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 LANGSMITH_TRACING=false HF_HUB_OFFLINE=1 HF_HUB_DISABLE_TELEMETRY=1
"$ROOT/bin/python-e2b-$1/bin/python" -m pytest "${@:2}"`

func TestPython(t *testing.T) {
	for name, test := range map[string]struct {
		// environment names a file in requirements/.
		environment, image, file string
	}{
		"SDK":                               {"newest", harness.Image, "test_sdk.py"},
		"CodeInterpreter":                   {"newest", harness.DataImage, "test_code.py"},
		"Smolagents":                        {"newest", harness.DataImage, "test_smolagents.py"},
		"Smolagents_WithoutIPython":         {"newest", harness.NewestPythonImage, "test_smolagents.py"},
		"DeepagentsAndLangChainsOwnSuite":   {"newest", harness.DataImage, "test_deepagents.py"},
		"EnvdsAnswers":                      {"newest", harness.Image, "test_envd.py"},
		"PydanticAIsOwnSuite":               {"pydantic", harness.Image, "test_pydantic_ai.py"},
		"OpenAIAgents_WithTheSDKThatItPins": {"openai", harness.Image, "test_openai_agents.py"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if test.image != harness.Image {
				harness.RequireConda(t)
			}
			const script = "export E2B_MAX_CONNECTIONS=300; " + pytest // without TLS, each command takes a connection
			output := harness.NewNamespace(t, "--e2b", "--image", test.image).Run(script, test.environment, test.file)
			t.Log(output)
			assert.Regexp(t, `[1-9]\d* passed`, output)
		})
	}
}

func TestPython_FullRoot(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b", "--full-root", "--internet", "--images=sandbox.omnia/*")
	output := ns.Run(pytest, "newest", "test_root.py")
	t.Log(output)
	assert.Regexp(t, `[1-9]\d* passed`, output)
}

// The image has the working folder /app, which E2B's clients do not expect.
func TestPython_FullRoot_InAnImageWithAWorkdir(t *testing.T) {
	t.Parallel()
	for environment, file := range map[string]string{"adk": "test_adk.py", "newest": "test_envd_root.py"} {
		t.Run(file, func(t *testing.T) {
			ns := harness.NewNamespace(t, "--e2b", "--full-root", "--snapshots", "--image", harness.AppImage)
			output := ns.Run(pytest, environment, file)
			t.Log(output)
			assert.Regexp(t, `[1-9]\d* passed`, output)
		})
	}
}

func TestPython_Snapshots(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b", "--snapshots")
	stranger := harness.NewNamespace(t, "--e2b", "--snapshots")
	output := ns.Run("export STRANGERS_KEY="+stranger.Key+"; "+pytest, "newest", "test_snapshots.py")
	t.Log(output)
	assert.Regexp(t, `[1-9]\d* passed`, output)
}

func TestPython_Templates(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b", "--snapshots", "--full-root", "--max-memory=2Gi")
	stranger := harness.NewNamespace(t, "--e2b", "--snapshots")
	output := ns.Run("export STRANGERS_KEY="+stranger.Key+"; "+pytest, "newest", "test_templates.py")
	t.Log(output)
	assert.Regexp(t, `[1-9]\d* passed`, output)
}

func TestOnlyTheDomainAndAKey(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	exports := harness.ServeDomain(t)
	for _, environment := range []string{"newest", "crewai", "oldest"} {
		t.Run(environment, func(t *testing.T) {
			output := harness.NewNamespace(t, "--e2b", "--full-root").Run(exports+pytest, environment, "test_domain.py")
			t.Log(output)
			assert.Regexp(t, `[1-9]\d* passed`, output)
		})
	}
	t.Run("JavaScript", func(t *testing.T) {
		const script = `cd test/e2b; "$NEWEST_NODE" --test --test-force-exit --test-reporter=spec domain.test.js`
		output := harness.NewNamespace(t, "--e2b", "--full-root").Run(exports + script)
		t.Log(output)
		assert.Regexp(t, `pass [1-9]`, output)
	})
}
