package gpus

import (
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

// cudaImage asks for all GPUs, as NVIDIA's images do.
const cudaImage = "sandbox.omnia/cuda:dev"

// TestGPUs has one device on the real node, so its parts run in turn.
func TestGPUs(t *testing.T) {
	e := actor.NewEvaluator(t)
	offerDevice(t)
	e.Sees("[1]", `kubectl get nodes -o 'jsonpath=[{..allocatable.nvidia\.com/gpu}]'`)
	require.NoError(t, e.LoadBusyboxImage(t.Context()))
	image := e.WithNewID(e.BusyboxArchive())
	file, err := image.ConfigFile()
	require.NoError(t, err)
	file.Config.Env = append(file.Config.Env, "NVIDIA_VISIBLE_DEVICES=all")
	image, err = mutate.Config(image, file.Config)
	require.NoError(t, err)
	e.Loads(cudaImage, image)

	t.Run("only on request", func(t *testing.T) { givesOnlyOnRequest(e.In(t)) })
	t.Run("in turn", func(t *testing.T) { waitsAndIsNotReused(e.In(t)) })
	t.Run("volumes.md", func(t *testing.T) {
		e := e.In(t)
		pages.Follows(e.Person, "use/volumes.md", "kubectl config set-context --current --namespace=$NS",
			"nvidia-smi -L", "ls "+device, " --apply", " --apply --image "+framework.DebianImage)
		e.Does(actor.DeleteClaims)
	})
	harbor, err := e.InstallHarbor(t.Context())
	e.Needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	for harness, programs := range map[string]string{"harbor": harbor, "inspect": inspect} {
		t.Run(harness, func(t *testing.T) {
			e := e.In(t)
			e.Inits("--evaluations --cpu-request 50m --no-network --max-gpus 1")
			// The class has no network, and the tasks' images are only on the node.
			const prepare = "export TEST_DEVICE=" + device + " OMNIA_SANDBOX_ACCEPT+=,network,unread-image\n"
			evaluation.RunsPytest(e, harness, programs, prepare, "test_gpus_like_docker.py")
		})
	}
}

// look prints what NVIDIA's container runtime would read, and whether the device can be opened.
const look = `tr '\0' '\n' </proc/1/environ | grep NVIDIA; head -c1 ` + device + ` >/dev/null 2>&1 && echo open || echo none`

func givesOnlyOnRequest(e actor.Evaluator) {
	const run = `kubectl sandbox run -n $NS --runtime $1 --gpus $2 -- sh -c "$3" 2>/dev/null`
	e.Does(`kubectl sandbox init -n $NS --apply --pool 0 --image $1 without
		kubectl sandbox init -n $NS --apply --pool 0 --image $1 --max-gpus 1 plain
		kubectl sandbox init -n $NS --apply --pool 0 --image $1 --max-gpus 1 --full-root machines
		kubectl sandbox init -n $NS --apply --pool 0 --image $1 --max-gpus 1 --allow data.example.com connected`, cudaImage)
	assert.Equal(e.T, "NVIDIA_VISIBLE_DEVICES=void\nnone", e.Prints(run, "without", "0", look))
	for _, runtime := range []string{"plain", "machines", "connected"} {
		assert.Equal(e.T, "NVIDIA_VISIBLE_DEVICES=void\nnone", e.Prints(run, runtime, "0", look))
		assert.Equal(e.T, "NVIDIA_VISIBLE_DEVICES="+deviceID+"\nopen", e.Prints(run, runtime, "1", look))
		e.Does(actor.DeleteClaims)
	}
	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS --runtime plain --gpus 2 -- true"), "allows at most 1")
	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS --runtime without --gpus 1 -- true"), "init --max-gpus")
}

func waitsAndIsNotReused(e actor.Evaluator) {
	e.Inits("--reuse --max-gpus 1")
	e.PassesUnittest("test_turns")
	e.Sees("No resources found", "kubectl get -n $NS sbx,pods")
}
