package fullroot

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestFullRoot uses the classes of init --full-root --images in real pods, through the Python package and the plugin.
func TestFullRoot(t *testing.T) {
	e := actor.NewEvaluator(t)
	// E2B's create gives up within a minute, so it must not compete with the other subtests for the node.
	t.Run("E2B's SDK", func(t *testing.T) { usesE2B(e.In(t)) })
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"Debian's packages":     installsPackages,
		"images and users":      func(e actor.Evaluator) { e.Inits(""); e.PassesUnittest("test_images") },
		"a lost sandbox":        func(e actor.Evaluator) { e.Inits(""); e.PassesUnittest("test_losses") },
		"lost files":            func(e actor.Evaluator) { e.Inits("--snapshots"); e.PassesUnittest("test_lost_files") },
		"a size":                choosesASize,
		"a pool and no network": givesUpTheNetwork,
		"a rate limit":          waitsOutARateLimit,
		"refused requests":      isRefusedSettings,
		"refused namespaces":    isRefusedFullRoot,
		"the plugin":            usesThePlugin,
	})
}

func installsPackages(e actor.Evaluator) {
	e.Inits("")
	e.AllowsMirror()
	script := e.Exports() + actor.InPython + `TEST_PACKAGES=$1 python3 -m unittest -v test_packages`
	assert.Regexp(e.T, `Ran [1-9]\d* tests`, e.Prints(script, doubles.MirroredPackages))
}

func usesE2B(e actor.Evaluator) {
	require.NoError(e.T, e.InstallE2BPackages(e.T.Context()))
	e.Inits("--e2b --image " + framework.AppImage)
	e.AllowsMirror()
	test := e.WithKey() + "TEST_MIRROR_URL=$1 timeout 600 $2 --test --test-reporter=spec fullroot.test.js"
	e.Passes("export SDK=e2b-older\n"+test, doubles.MirrorURL, "node")

	node, err := e.InstallE2BClients(e.T.Context())
	e.Needs(err)
	e.Passes(test, doubles.MirrorURL, node)
}

func choosesASize(e actor.Evaluator) {
	e.Inits("--memory 512Mi")
	e.Creates("large", `cpu=2, memory="2Gi", disk=3072`)

	var resources corev1.ResourceRequirements
	const ofSandbox = "kubectl get pods -n $NS -o jsonpath={.items[0].spec.containers[0].resources}"
	require.NoError(e.T, yaml.Unmarshal([]byte(e.Does(ofSandbox)), &resources))
	assert.Equal(e.T, "2", resources.Limits.Cpu().String())
	assert.Equal(e.T, "2Gi", resources.Limits.Memory().String())
	assert.Equal(e.T, "3840Mi", resources.Limits.StorageEphemeral().String(), "the backstop for 3Gi")
	// The class requests 50m of its 1 CPU, and 64Mi of its 512Mi.
	assert.Equal(e.T, "100m", resources.Requests.Cpu().String())
	assert.Equal(e.T, "256Mi", resources.Requests.Memory().String())

	assert.Equal(e.T, "2048 3072", e.RunsPython(`metrics = Sandbox.connect("my-agent", "large").metrics()
print(metrics.memory_limit >> 20, metrics.disk_limit >> 20)`))
}

func givesUpTheNetwork(e actor.Evaluator) {
	e.Inits("--pool 1 --memory 512Mi --allow " + doubles.PackagesHost + " --ca-file " + e.CAFile)
	e.Sees("1", "kubectl get sbp -n $NS -o jsonpath={..status.readyReplicas}")
	e.PassesUnittest("test_network")
}

func waitsOutARateLimit(e actor.Evaluator) {
	e.Registry = e.RunsRegistry("") // the other subtests must not meet its limit
	require.NoError(e.T, e.LoadBusyboxImage(e.T.Context()))
	limited := e.Registry.Push(e.BusyboxArchive(), "tasks/limited")
	e.Registry.Failure.Store(http.StatusTooManyRequests)
	e.Inits("")
	e.WaitsForPull(limited, "429 Too Many Requests")
}

func isRefusedSettings(e actor.Evaluator) {
	e.Inits("")
	e.PassesUnittest("test_refusals")
	refusal := e.Fails("kubectl sandbox run -n $NS --image $1 -- true", e.MissingImage())
	assert.Regexp(e.T, "(?m)^error: .*tasks/missing:1: not found", refusal)
	e.Sees("No resources found", "kubectl get sbclaim,pods -n $NS")
}

func isRefusedFullRoot(e actor.Evaluator) {
	const (
		label   = "sandbox.omnia/full-root"
		level   = "pod-security.kubernetes.io/enforce"
		run     = "kubectl sandbox run -n $NS -- true"
		labelOf = `kubectl get namespace $NS -o go-template="{{index .metadata.labels \"$1\"}}"`
	)
	assert.Contains(e.T, e.Inits(""), label, "init says that it has set the label")
	assert.Equal(e.T, "allowed", e.Does(labelOf, label))

	// A changed label reaches the server a moment later, so a run may still succeed.
	e.Does("kubectl label namespace $NS $1-", label)
	e.T.Log(e.Sees(label+"=allowed", run+" || true"))
	assert.Contains(e.T, e.Fails(e.Exports()+actor.InPython+"python3 wait.py $1", framework.AppImage), label+"=allowed")

	e.Does("kubectl label --overwrite namespace $NS $1=allowed $2=restricted", label, level)
	e.T.Log(e.Sees(level+"=baseline", run+" || true"))
	assert.Contains(e.T, e.Fails("kubectl sandbox init -n $NS --apply --full-root"), level+"=baseline")
	assert.Equal(e.T, "restricted", e.Does(labelOf, level), "init must not lower the level")
}

func usesThePlugin(e actor.Evaluator) {
	e.Inits("")
	const run = `kubectl sandbox run -n $NS --image $1 --memory 256Mi -- sh -c 'echo $(whoami) $PWD $APP_MODE $(hello)'`
	assert.Regexp(e.T, "(?m)^root /app test hello from the image$", e.Does(run, framework.AppImage))

	e.Creates("first", `image="`+framework.AppImage+`", memory="1Gi", network=False, metadata={"run": "one"}`)
	e.Creates("second", `metadata={"run": "one"}`)
	e.Creates("other", `image="`+framework.ReportsImage+`", metadata={"run": "two"}`)
	claimsOf := func(run string) []string {
		const names = "kubectl sandbox ls -n $NS --metadata run=$1 -o jsonpath={.items[*].metadata.name}"
		return strings.Fields(e.Does(names, run))
	}
	require.Len(e.T, claimsOf("one"), 2)
	listing := e.Prints("kubectl sandbox ls -n $NS --metadata run=one")
	assert.Contains(e.T, listing, framework.AppImage)
	assert.NotContains(e.T, listing, framework.ReportsImage)

	first := e.RunsPython(`print(Sandbox.connect("my-agent", "first").get_info().claim)`)
	why := e.Prints("kubectl sandbox why -n $NS $1", first)
	assert.Contains(e.T, why, framework.AppImage)
	assert.Contains(e.T, why, "memory 1Gi")
	assert.Contains(e.T, why, "without network")

	e.Prints("kubectl sandbox release -n $NS --now --metadata run=one")
	e.Sees("No ", "kubectl sandbox ls -n $NS --metadata run=one")
	assert.Len(e.T, claimsOf("two"), 1)
	assert.Equal(e.T, "1", e.RunsPython(`print(Sandbox.kill_all("my-agent", metadata={"run": "two"}))`))
	e.Sees("No resources found", "kubectl get sbclaim,pods -n $NS")
}
