package volumes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/evaluation"
)

// dataImage has the same file as a DataFolder.
const dataImage = "sandbox.omnia/data-set:dev"

// TestVolumes mounts claims and images in real pods, on the default installation.
func TestVolumes(t *testing.T) {
	e := actor.NewEvaluator(t)
	file := filepath.Join(t.TempDir(), "train.csv")
	require.NoError(t, os.WriteFile(file, []byte("1,2,3\n"), 0o644))
	require.NoError(t, e.LoadImage(t.Context(), file+".tar", image.Spec{
		Reference: dataImage, Binary: file, Files: map[string]string{"/set/train.csv": file},
	}))
	t.Run("twenty sandboxes", func(t *testing.T) { shareADataSet(e.In(t)) })
	t.Run("in parallel", func(t *testing.T) {
		e.In(t).RunsInParallel(map[string]func(actor.Evaluator){
			"nothing changes it, with full root": func(e actor.Evaluator) { staysAsItIs(e, "--full-root", 0) },
			"nothing changes it, without root":   func(e actor.Evaluator) { staysAsItIs(e, "", int(v1alpha1.DefaultUID)) },
			"reuse needs the same volumes":       reusesOnlyWithTheSameVolumes,
			"refusals":                           namesWhatIsMissing,
			"an evaluation":                      isSparedByEvaluations,
			"as many as are allowed":             mountsTheMost,
			"no user namespace":                  namesAFileSystemWithoutMappedOwners,
		})
	})
	t.Run("doctor", func(t *testing.T) { doctorMountsEach(e.In(t)) })
}

func inits(e actor.Evaluator, flags string) string {
	return e.Prints("kubectl sandbox init -n $NS --apply --pool 0 --image $1 "+flags, framework.DebianImage)
}

func shareADataSet(e actor.Evaluator) {
	folder := e.DataFolder(e.T, e.NS, "data")
	before := framework.Fingerprint(e.T, folder)
	const volumes = " --volume data --volume cache:rw:optional --image-volume files=" + dataImage
	assert.Contains(e.T, inits(e, "--pool 3"+volumes), "persistentvolumeclaim/data labelled sandbox.omnia/mount=ReadOnly")
	inits(e, "machines --full-root"+volumes)
	inits(e, "reused --reuse"+volumes)
	e.Does("kubectl wait -n $NS sandboxpool my-agent-shell --for=condition=Ready --timeout=3m")
	e.PassesUnittest("test_sharing")
	assert.Equal(e.T, before, framework.Fingerprint(e.T, folder))
}

// staysAsItIs has a volume of root's with the mode 0755, unless the sandbox's user must own its top folder to write.
func staysAsItIs(e actor.Evaluator, flags string, owner int) {
	folder := e.DataFolder(e.T, e.NS, "data")
	require.NoError(e.T, os.Chown(folder, owner, 0))
	before := framework.Fingerprint(e.T, folder)
	inits(e, "--reuse --snapshots --volume data:/var/tmp/data:rw:optional "+flags)
	e.PassesUnittest("test_untouched")
	e.Does(actor.DeleteClaims + "; kubectl delete sbc -n $NS --all")
	e.Sees("No resources found", "kubectl get -n $NS sbx,pods")
	assert.Equal(e.T, before, framework.Fingerprint(e.T, folder))
	assert.Equal(e.T, "Bound", e.Does("kubectl get pvc -n $NS data -o jsonpath={.status.phase}{.metadata.deletionTimestamp}"))
	e.T.Log(before)
}

func reusesOnlyWithTheSameVolumes(e actor.Evaluator) {
	inits(e, "--reuse --volume cache:rw:optional")
	e.PassesUnittest("test_same_volumes")
}

// mountsTheMost has the longest names, and fails in the last volume, which has the highest exit code.
func mountsTheMost(e actor.Evaluator) {
	var flags, last string
	for i := range v1alpha1.MaxVolumes {
		last = fmt.Sprintf("v%057d", i)
		e.DataFolder(e.T, e.NS, last)
		flags += " --volume " + last
	}
	inits(e, flags+":rw")
	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS -- true"), "volume "+last+" is ReadWrite, but")
	read := e.Does("kubectl sandbox run -n $NS --volume $1:ro -- sh -c 'cat /mnt/*/set/train.csv'", last)
	assert.Equal(e.T, v1alpha1.MaxVolumes, strings.Count(read, "1,2,3"))
}

func isSparedByEvaluations(e actor.Evaluator) {
	inspect, err := e.InstallInspect(e.T.Context())
	require.NoError(e.T, err)
	folder := e.DataFolder(e.T, e.NS, "data")
	before := framework.Fingerprint(e.T, folder)
	e.Inits("--evaluations --cpu-request 50m --no-network --volume data:/usr/sbin/shared:rw")
	const accept = "OMNIA_SANDBOX_ACCEPT+=,class-volumes,unread-image\n" // the image is only on the node
	evaluation.RunsPytest(e, "inspect", inspect, accept, "test_volumes_like_docker.py")
	assert.Equal(e.T, before, framework.Fingerprint(e.T, folder))
}

func namesWhatIsMissing(e actor.Evaluator) {
	const run = "kubectl sandbox run -n $NS --volume $1 -- true"
	assert.Contains(e.T, e.Fails("kubectl sandbox init -n $NS --apply --pool 0 --volume data"), "create and fill it first")
	e.DataFolder(e.T, e.NS, "data")
	inits(e, "--volume data:rw:optional")
	assert.Regexp(e.T, "volume data is ReadWrite, but the sandbox's user cannot write to /mnt/data", e.Fails(run, "data"))
	e.Does(run, "data:ro")
	assert.Contains(e.T, e.Fails(run, "data:/sbin/data:ro"), "volume data cannot be at /sbin/data, because the image has a")
	assert.Contains(e.T, e.Fails(run, "data:/work/data:ro"), "overlaps /work")
	assert.Contains(e.T, e.Fails(run, "other"), "has no such volume (it has: data)")

	e.Does(actor.DeleteClaims + "; kubectl label -n $NS pvc data sandbox.omnia/mount-")
	e.Sees("kubectl label --overwrite pvc data -n "+e.NS+" sandbox.omnia/mount=ReadOnly", run+" || true", "data:ro")
	e.PatchesClass("spec: {volumes: [{name: data, persistentVolumeClaim: absent, mountPath: /data}]}")
	assert.Contains(e.T, e.Fails(run, "data"), "volume data needs PersistentVolumeClaim absent, which does not exist")

	e.BindVolume(e.T, e.NS, "absent", corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: e.Dir + "/gone"}})
	e.AllowVolume(e.T, e.NS, "absent", v1alpha1.MountReadOnly)
	claim := e.Asks("broken")
	e.T.Log(e.Sees("volume data cannot be mounted: repair its storage", "kubectl sandbox why -n $NS $1", claim))
}

// namesAFileSystemWithoutMappedOwners uses ramfs, which lacks the same feature as NFS.
func namesAFileSystemWithoutMappedOwners(e actor.Evaluator) {
	folder := e.DataFolder(e.T, e.NS, "share")
	e.Does("mount -t ramfs -o mode=0755 none $1; echo shared >$1/file", folder)
	e.T.Cleanup(func() { assert.NoError(e.T, exec.Command("umount", "--lazy", folder).Run()) })
	inits(e, "--volume share")
	assert.Contains(e.T, e.Does("kubectl sandbox run -n $NS -- cat /mnt/share/file"), "shared")
	inits(e, "machines --full-root --volume share")
	assert.Contains(e.T, e.Fails("kubectl sandbox run -n $NS --runtime machines -- true"),
		"volume share is on a file system that cannot be mounted in a user namespace")
}

func doctorMountsEach(e actor.Evaluator) {
	e.Sees("No resources found", "kubectl get sbc -A")
	folder := e.DataFolder(e.T, e.NS, "data")
	before := framework.Fingerprint(e.T, folder)
	inits(e, "--volume data:/data:optional --image-volume files:/data:optional="+dataImage)
	const doctor = "kubectl sandbox doctor | grep -A1 Volumes"
	assert.Regexp(e.T, `passed +Volumes +sandboxes have mounted all volumes \(volumes: 2, classes: 1\)`, e.Prints(doctor))
	inits(e, "--work --volume data")
	assert.Regexp(e.T, `passed +Volumes .*\(volumes: 3, classes: 2\)`, e.Prints(doctor))
	e.AllowVolume(e.T, e.NS, "data", v1alpha1.MountReadWrite)
	inits(e, "--volume data:rw")
	assert.Regexp(e.T, "FAILED +Volumes +SandboxClass my-agent-shell .* volume data is ReadWrite, but", e.Prints(doctor))
	assert.Equal(e.T, before, framework.Fingerprint(e.T, folder))
	assert.NotContains(e.T, e.Does("kubectl get -n $NS agentruntimes,toolregistries -o name"), "doctor")
	e.Sees("No resources found", "kubectl get -n $NS sbclaim,pods")
}
