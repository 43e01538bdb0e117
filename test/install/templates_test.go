package install

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// TestTemplates builds Dockerfiles in real pods. Its last subtest disturbs the whole installation.
func TestTemplates(t *testing.T) {
	e := newEvaluator(t)
	require.NoError(t, e.LoadBusyboxImage(t.Context()))
	t.Run("builds", func(t *testing.T) {
		e.in(t).runsInParallel(map[string]func(evaluator){
			"the manual's example":            evaluator.buildsTheTemplateExample,
			"a tag that has moved":            evaluator.buildsAgainForANewDigest,
			"a lost pod":                      evaluator.losesThePodOfABuild,
			"a large context":                 evaluator.buildsFromALargeContext,
			"stages in one sandbox at a time": evaluator.buildsStagesInTurn,
			"stages without full root":        evaluator.buildsStagesWithoutFullRoot,
			"Xvfb and Chromium":               evaluator.resumesADesktop,
			"what the class adds":             evaluator.buildsDespiteAdditions,
		})
	})
	t.Run("the server and the gateway are killed", func(t *testing.T) { e.in(t).buildsDespiteKills() })
}

const (
	buildsApp = "kubectl sandbox build -n $NS app $NS"
	// atGate is a step that waits for /tmp/go.
	atGate = "RUN echo once >>/runs; until [ -e /tmp/go ]; do sleep 0.1; done\n"
)

// writesDockerfile writes one into the folder that has the namespace's name.
func (p person) writesDockerfile(text string) {
	p.t.Helper()
	require.NoError(p.t, os.MkdirAll(filepath.Join(p.dir, p.namespace), 0o755))
	require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, p.namespace, "Dockerfile"), []byte(text), 0o644))
}

// seesABuildAtItsGate returns the build's claim.
func (p person) seesABuildAtItsGate() string {
	p.t.Helper()
	p.sees("Building", "kubectl get sbbuild -n $NS")
	claim := p.does("kubectl get sbbuild -n $NS -o jsonpath={..status.claimName}")
	p.sees("once", "kubectl sandbox shell -n $NS $1 -- cat /runs", claim)
	return claim
}

func (e evaluator) buildsTheTemplateExample() {
	e.inits("--snapshots")
	e.allowsMirror()
	const block = `sed -n '/^...dockerfile$/,/^...$/p' "$ROOT/docs/use/snapshots.md" | sed "1d;\$d;s|debian:stable-slim|$1|"`
	e.writesDockerfile(e.does(block, framework.DebianImage))
	e.does("mkdir $NS/site; echo hello >$NS/site/index.html")

	assert.Contains(e.t, e.prints(buildsApp), "Setting up nginx")

	const visit = `kubectl sandbox run -n $NS --snapshot app --no-network -- \
		sh -c 'curl -s --retry 5 --retry-connrefused localhost; pwd; echo $SITE'`
	assert.Contains(e.t, e.prints(visit), "hello\n/var/www/html\nexample")
	assert.Contains(e.t, e.prints(buildsApp), "Nothing has changed")
	e.does("kubectl sandbox snapshots delete -n $NS app; kubectl delete sbsnap -n $NS --all")
	e.sees("No resources found", "kubectl get sbclaim,sbsnap,sbbuild -n $NS")
	assert.NoDirExists(e.t, filepath.Join(e.storeFolder(), e.namespace))
}

func (e evaluator) resumesADesktop() {
	require.NoError(e.t, e.LoadDesktopImage(e.t.Context()))
	e.inits("--snapshots --memory 2Gi --image " + framework.DesktopImage)
	e.allowsMirror() // so that there is an egress proxy
	e.writesDockerfile("FROM " + framework.DesktopImage + "\nENV DISPLAY=:99\nCMD Xvfb :99")
	e.does(buildsApp)
	e.passesSnapshotTest("test_desktop")
}

func (e evaluator) buildsAgainForANewDigest() {
	tag := e.registry.push(e.busyboxArchive(), "tasks/rebuilt")
	e.inits("--snapshots --image " + tag)
	e.patchesClass("spec: {imagePullPolicy: Always}")
	e.writesDockerfile("FROM " + tag + "\nRUN touch /built\n")
	e.does(buildsApp)
	assert.Contains(e.t, e.does(buildsApp), "Nothing has changed")

	e.registry.pushAs(e.busyboxArchive(), tag)

	assert.Contains(e.t, e.does(buildsApp), "The template is ready")
	e.writesDockerfile("FROM " + e.missingImage())
	assert.Contains(e.t, e.fails(buildsApp), "ImageNotFound")
}

func (e evaluator) losesThePodOfABuild() {
	e.inits("--snapshots --image " + framework.BusyboxImage)
	e.writesDockerfile("FROM " + framework.BusyboxImage + "\n" + atGate)
	building := e.command(e.t.Context(), buildsApp+" 2>$NS.log")
	require.NoError(e.t, building.Start())

	e.does("kubectl delete pod -n $NS $1", e.podOfClaim(e.seesABuildAtItsGate()).Name)

	require.Error(e.t, building.Wait())
	assert.Contains(e.t, e.does("cat $NS.log"), "its sandbox lost its files")
	e.sees("No resources found", "kubectl get sbclaim,sbsnap -n $NS")
}

func (e evaluator) buildsFromALargeContext() {
	e.inits("--snapshots --image " + framework.BusyboxImage)
	e.writesDockerfile("FROM " + framework.BusyboxImage + "\nCOPY data /\nRUN md5sum </data >/sum && rm /data\n")
	want := e.does("head -c 200M /dev/urandom | tee $NS/data | md5sum")
	e.does(buildsApp)
	assert.Contains(e.t, e.does("kubectl sandbox run -n $NS --snapshot app -- cat /sum"), want)
}

func (e evaluator) buildsStagesInTurn() {
	tag := e.registry.push(e.busyboxArchive(), "tasks/stage")
	e.inits("--snapshots --image " + tag)
	e.patchesClass("spec: {imagePullPolicy: Always}")
	e.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p 'spec: {sandbox: {maxConcurrent: 1}}'`)
	e.writesDockerfile("FROM " + tag + `
		RUN mkdir /out; cd /out; head -c 200000000 /dev/urandom >data; seq 20000 | xargs touch; md5sum * >/sums
		FROM ` + e.registry.push(e.busyboxArchive(), "tasks/last") + `
		WORKDIR /in
		COPY --from=0 /out /sums ./
		RUN md5sum -sc sums && rm -r /in
		ADD windows.tar /`)
	e.does("tar -C $NS --owner=:197609 --group=:50 -cf $NS/windows.tar Dockerfile")

	assert.Contains(e.t, e.does(buildsApp), "now belong to nobody")
	const look = `kubectl sandbox run -n $NS --snapshot app -- sh -c 'echo $PWD $(stat -c %u:%g /Dockerfile)'`
	assert.Contains(e.t, e.does(look), "/in 65534:50")
	assert.Contains(e.t, e.does(buildsApp), "Nothing has changed")
	e.registry.pushAs(e.busyboxArchive(), tag)
	assert.Contains(e.t, e.does(buildsApp), "The template is ready")
}

func (e evaluator) buildsStagesWithoutFullRoot() {
	e.does("kubectl sandbox init -n $NS --apply --snapshots --image $1", framework.BusyboxImage)
	from := "FROM " + framework.BusyboxImage + "\n"
	e.writesDockerfile(from + "RUN echo $((6 * 7))! >made\n" + from + "COPY --from=0 /work/made /bin/cat ./")
	e.does(buildsApp)
	assert.Contains(e.t, e.does("kubectl sandbox run -n $NS --snapshot app -- ./cat made"), "42!")
}

func (e evaluator) buildsDespiteAdditions() {
	e.inits("--e2b --snapshots --image " + framework.AppImage)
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
		e.writesDockerfile("FROM " + framework.AppImage + "\n" + steps)
		assert.Contains(e.t, e.does(buildsApp), "starts again without it", steps)
		assert.Contains(e.t, e.does(look), want, steps)
	}
}

func (e evaluator) buildsDespiteKills() {
	e.inits("--snapshots --image " + framework.BusyboxImage)
	from := "FROM " + framework.BusyboxImage + "\n"
	e.writesDockerfile(from + "COPY Dockerfile /\n" + atGate + from + "COPY --from=0 /runs /")
	const program = `python3 -c 'import sys; from omnia_sandboxes import Sandbox
Sandbox.build("my-agent", sys.argv[1], "app", on_log=print)' "$1" >"$1.log" 2>&1`
	folder := filepath.Join(e.dir, e.namespace)
	building := e.command(e.t.Context(), e.exports()+inFullRoot+program, folder)
	require.NoError(e.t, building.Start())
	claim := e.seesABuildAtItsGate()
	sandbox := e.podOfClaim(claim)

	e.does(`kubectl delete pod -n sandbox-system --grace-period=1 -l 'app.kubernetes.io/name in (sandbox-apiserver, sandbox-gateway)'`)
	e.does("kubectl exec -n $NS $1 -c sandbox -- touch /tmp/go", sandbox.Name)

	require.NoError(e.t, building.Wait(), e.does("cat $NS.log"))
	assert.Regexp(e.t, `^\[1/4\] .*\n\[2/4\] .*\n\[3/4\] .*\n\[4/4\] .*$`, e.does("cat $NS.log"))
	assert.Regexp(e.t, "(?m)^1$", e.does("kubectl sandbox run -n $NS --snapshot app -- grep -c once /runs"))
}
