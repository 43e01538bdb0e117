package templates

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestTemplates builds Dockerfiles in real pods. Its last subtest disturbs the whole installation.
func TestTemplates(t *testing.T) {
	e := actor.NewEvaluator(t)
	require.NoError(t, e.LoadBusyboxImage(t.Context()))
	t.Run("builds", func(t *testing.T) {
		e.In(t).RunsInParallel(map[string]func(actor.Evaluator){
			"the manual's example":            buildsTheTemplateExample,
			"a tag that has moved":            buildsAgainForANewDigest,
			"a lost pod":                      losesThePodOfABuild,
			"a large context":                 buildsFromALargeContext,
			"stages in one sandbox at a time": buildsStagesInTurn,
			"stages without full root":        buildsStagesWithoutFullRoot,
			"Xvfb and Chromium":               resumesADesktop,
			"what the class adds":             buildsDespiteAdditions,
		})
	})
	t.Run("the server and the gateway are killed", func(t *testing.T) { buildsDespiteKills(e.In(t)) })
}

// atGate is a step that waits for /tmp/go.
const atGate = "RUN echo once >>/runs; until [ -e /tmp/go ]; do sleep 0.1; done\n"

// seesABuildAtItsGate returns the build's claim.
func seesABuildAtItsGate(p actor.Person) string {
	p.T.Helper()
	p.Sees("Building", "kubectl get sbbuild -n $NS")
	claim := p.Does("kubectl get sbbuild -n $NS -o jsonpath={..status.claimName}")
	p.Sees("once", "kubectl sandbox shell -n $NS $1 -- cat /runs", claim)
	return claim
}

func buildsTheTemplateExample(e actor.Evaluator) {
	e.Inits("--snapshots")
	e.AllowsMirror()
	const block = `sed -n '/^...dockerfile$/,/^...$/p' "$ROOT/docs/use/snapshots.md" | sed "1d;\$d;s|debian:stable-slim|$1|"`
	e.WritesDockerfile(e.Does(block, framework.DebianImage))
	e.Does("mkdir $NS/site; echo hello >$NS/site/index.html")

	assert.Contains(e.T, e.Prints(actor.BuildsApp), "Setting up nginx")

	const visit = `kubectl sandbox run -n $NS --snapshot app --no-network -- \
		sh -c 'curl -s --retry 5 --retry-connrefused localhost; pwd; echo $SITE'`
	assert.Contains(e.T, e.Prints(visit), "hello\n/var/www/html\nexample")
	assert.Contains(e.T, e.Prints(actor.BuildsApp), "Nothing has changed")
	e.Does("kubectl sandbox snapshots delete -n $NS app; kubectl delete sbsnap -n $NS --all")
	e.Sees("No resources found", "kubectl get sbclaim,sbsnap,sbbuild -n $NS")
	assert.NoDirExists(e.T, filepath.Join(e.StoreFolder(), e.NS))
}

func resumesADesktop(e actor.Evaluator) {
	require.NoError(e.T, e.LoadDesktopImage(e.T.Context()))
	e.Inits("--snapshots --memory 2Gi --image " + framework.DesktopImage)
	e.AllowsMirror() // so that there is an egress proxy
	e.WritesDockerfile("FROM " + framework.DesktopImage + "\nENV DISPLAY=:99\nCMD Xvfb :99")
	e.Does(actor.BuildsApp)
	e.PassesSnapshotTest("test_desktop")
}

func buildsAgainForANewDigest(e actor.Evaluator) {
	tag := e.Registry.Push(e.BusyboxArchive(), "tasks/rebuilt")
	e.Inits("--snapshots --image " + tag)
	e.PatchesClass("spec: {imagePullPolicy: Always}")
	e.WritesDockerfile("FROM " + tag + "\nRUN touch /built\n")
	e.Does(actor.BuildsApp)
	assert.Contains(e.T, e.Does(actor.BuildsApp), "Nothing has changed")

	e.Registry.PushAs(e.BusyboxArchive(), tag)

	assert.Contains(e.T, e.Does(actor.BuildsApp), "The template is ready")
	e.WritesDockerfile("FROM " + e.MissingImage())
	assert.Contains(e.T, e.Fails(actor.BuildsApp), "ImageNotFound")
}

func losesThePodOfABuild(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.WritesDockerfile("FROM " + framework.BusyboxImage + "\n" + atGate)
	building := e.Command(e.T.Context(), actor.BuildsApp+" 2>$NS.log")
	require.NoError(e.T, building.Start())

	e.Does("kubectl delete pod -n $NS $1", e.PodOfClaim(seesABuildAtItsGate(e.Person)).Name)

	require.Error(e.T, building.Wait())
	assert.Contains(e.T, e.Does("cat $NS.log"), "its sandbox lost its files")
	e.Sees("No resources found", "kubectl get sbclaim,sbsnap -n $NS")
}

func buildsFromALargeContext(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	e.WritesDockerfile("FROM " + framework.BusyboxImage + "\nCOPY data /\nRUN md5sum </data >/sum && rm /data\n")
	want := e.Does("head -c 200M /dev/urandom | tee $NS/data | md5sum")
	e.Does(actor.BuildsApp)
	assert.Contains(e.T, e.Does("kubectl sandbox run -n $NS --snapshot app -- cat /sum"), want)
}

func buildsStagesInTurn(e actor.Evaluator) {
	tag := e.Registry.Push(e.BusyboxArchive(), "tasks/stage")
	e.Inits("--snapshots --image " + tag)
	e.PatchesClass("spec: {imagePullPolicy: Always}")
	e.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p 'spec: {sandbox: {maxConcurrent: 1}}'`)
	e.WritesDockerfile("FROM " + tag + `
		RUN mkdir /out; cd /out; head -c 200000000 /dev/urandom >data; seq 20000 | xargs touch; md5sum * >/sums
		FROM ` + e.Registry.Push(e.BusyboxArchive(), "tasks/last") + `
		WORKDIR /in
		COPY --from=0 /out /sums ./
		RUN md5sum -sc sums && rm -r /in
		ADD windows.tar /`)
	e.Does("tar -C $NS --owner=:197609 --group=:50 -cf $NS/windows.tar Dockerfile")

	assert.Contains(e.T, e.Does(actor.BuildsApp), "now belong to nobody")
	const look = `kubectl sandbox run -n $NS --snapshot app -- sh -c 'echo $PWD $(stat -c %u:%g /Dockerfile)'`
	assert.Contains(e.T, e.Does(look), "/in 65534:50")
	assert.Contains(e.T, e.Does(actor.BuildsApp), "Nothing has changed")
	e.Registry.PushAs(e.BusyboxArchive(), tag)
	assert.Contains(e.T, e.Does(actor.BuildsApp), "The template is ready")
}

func buildsStagesWithoutFullRoot(e actor.Evaluator) {
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --snapshots --image $1", framework.BusyboxImage)
	from := "FROM " + framework.BusyboxImage + "\n"
	e.WritesDockerfile(from + "RUN echo $((6 * 7))! >made\n" + from + "COPY --from=0 /work/made /bin/cat ./")
	e.Does(actor.BuildsApp)
	assert.Contains(e.T, e.Does("kubectl sandbox run -n $NS --snapshot app -- ./cat made"), "42!")
}

func buildsDespiteAdditions(e actor.Evaluator) {
	e.Inits("--e2b --snapshots --image " + framework.AppImage)
	const likeNVM = `USER user
		RUN [ -z "$NPM_CONFIG_PREFIX" ] && mkdir ~/.nvm || ! echo 'not compatible with "NPM_CONFIG_PREFIX"'`
	const look = `kubectl sandbox run -n $NS --snapshot app -- \
		sh -c 'echo $(id -un) $(id -u) $(stat -c %U ~) sudo=$(sudo -n id -u 2>/dev/null) npm=$NPM_CONFIG_PREFIX.'`
	for steps, want := range map[string]string{
		"RUN useradd -m user":                  "user 1002 user sudo=0 npm=/home/user/.local.",
		"RUN useradd -m -u 1000 app":           "user 1002 user sudo=0",
		"RUN useradd -m -u 1000 app\nUSER app": "app 1000 app sudo= ",
		likeNVM:                                "user 1000 user sudo=0 npm=.",
	} {
		e.WritesDockerfile("FROM " + framework.AppImage + "\n" + steps)
		assert.Contains(e.T, e.Does(actor.BuildsApp), "starts again without it", steps)
		assert.Contains(e.T, e.Does(look), want, steps)
	}
}

func buildsDespiteKills(e actor.Evaluator) {
	e.Inits("--snapshots --image " + framework.BusyboxImage)
	from := "FROM " + framework.BusyboxImage + "\n"
	e.WritesDockerfile(from + "COPY Dockerfile /\n" + atGate + from + "COPY --from=0 /runs /")
	const program = `python3 -c 'import sys; from omnia_sandboxes import Sandbox
Sandbox.build("my-agent", sys.argv[1], "app", on_log=print)' "$1" >"$1.log" 2>&1`
	folder := filepath.Join(e.Dir, e.NS)
	building := e.Command(e.T.Context(), e.Exports()+actor.InPython+program, folder)
	require.NoError(e.T, building.Start())
	claim := seesABuildAtItsGate(e.Person)
	sandbox := e.PodOfClaim(claim)

	e.Does(`kubectl delete pod -n sandbox-system --grace-period=1 -l 'app.kubernetes.io/name in (sandbox-apiserver, sandbox-gateway)'`)
	e.Does("kubectl exec -n $NS $1 -c sandbox -- touch /tmp/go", sandbox.Name)

	require.NoError(e.T, building.Wait(), e.Does("cat $NS.log"))
	assert.Regexp(e.T, `^\[1/4\] .*\n\[2/4\] .*\n\[3/4\] .*\n\[4/4\] .*$`, e.Does("cat $NS.log"))
	assert.Regexp(e.T, "(?m)^1$", e.Does("kubectl sandbox run -n $NS --snapshot app -- grep -c once /runs"))
}
