package scenario

import (
	"context"
	"crypto/rand"
	_ "embed" // for filesProgram
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// changedFolder is on the root file system, as what an agent installs is.
	changedFolder = "/opt/files"
	// digestScript prints a hash of the names, contents, owners, modes and times of all that is in the folder $1.
	digestScript = `tar --create --sort=name --numeric-owner --directory="$1" . | md5sum`

	theToolServer, theStore, theServer, theGateway = "tool server", "store", "server", "gateway"
)

//go:embed programs/files.py
var filesProgram string

// changes are the files that a sandbox adds to its image.
type changes struct{ files, bytes int }

// machine is a sandbox with full root, in a session of its own.
type machine struct {
	framework.Streams
	session string
	// digest is that of its changedFolder.
	digest string
}

// shell runs a script up to its first command that fails.
func (m machine) shell(ctx context.Context, script string, args ...string) (string, error) {
	return m.RunAs(ctx, "", "bash", append([]string{"-eo", "pipefail", "-c", script, "bash"}, args...)...)
}

// verify returns an error unless a folder has exactly the files of the source's changedFolder.
func (m machine) verify(ctx context.Context, folder string, source machine) error {
	digest, err := m.shell(ctx, digestScript, folder)
	if err == nil && digest != source.digest {
		return fmt.Errorf("%s of session %s differs from %s of session %s", folder, m.session, changedFolder, source.session)
	}
	return err
}

// limit sets the runtime's maxConcurrent.
func (r runtimeCaller) limit(ctx context.Context, sandboxes int) error {
	_, err := r.in.Kubectl(ctx, "patch", "agentruntime", r.runtime, "--namespace", r.in.namespace, "--type=merge",
		"--patch", fmt.Sprintf(`{"spec": {"sandbox": {"maxConcurrent": %d}}}`, sandboxes))
	return err
}

// settle waits until the runtime's pool has one free sandbox beside this many others, and the node is idle.
func (r runtimeCaller) settle(ctx context.Context, others int) error {
	if err := r.in.poolOf(r.runtime).settle(ctx, 1, others); err != nil {
		return err
	}
	syscall.Sync() // or a measurement would wait for what an earlier one has written
	return pause(ctx, time.Second)
}

// open returns the sandbox of a session.
func (r runtimeCaller) open(ctx context.Context, session string) (machine, error) {
	streams, err := r.caller.Streams(ctx, r.in.url(r.runtime, session, initSandbox))
	return machine{Streams: streams, session: session}, err
}

// changed returns a new sandbox that has these changes.
func (r runtimeCaller) changed(ctx context.Context, session string, c changes) (machine, error) {
	m, err := r.open(ctx, session)
	if err != nil {
		return m, err
	}
	_, err = m.RunAs(ctx, "", "python3", "-B", "-c", filesProgram, changedFolder, fmt.Sprint(c.files), fmt.Sprint(c.bytes))
	if err != nil {
		return m, err
	}
	m.digest, err = m.shell(ctx, digestScript, changedFolder)
	return m, err
}

// snapshot is a Ready snapshot, and the sandbox that it was taken from.
type snapshot struct {
	v1alpha1.SnapshotInfo
	source machine
}

// take takes a snapshot, and waits until it is Ready.
func (r runtimeCaller) take(ctx context.Context, source machine) (snapshot, error) {
	url := r.in.url(r.runtime, source.session, initSandbox)
	body := fmt.Sprintf(`{"requestID": %q}`, rand.Text())
	for {
		taken := snapshot{source: source}
		err := r.caller.API(ctx, url, "snapshot", body, &taken.SnapshotInfo)
		if err != nil || taken.Phase == v1alpha1.SnapshotReady {
			return taken, err
		}
		if taken.Phase == v1alpha1.SnapshotFailed {
			return taken, fmt.Errorf("the snapshot has failed (%s): %s", taken.Reason, taken.Message)
		}
		if err := pause(ctx, askAgain); err != nil {
			return taken, err
		}
	}
}

// restore measures an acquire from a snapshot and a first command, and adds to grown what the programs have grown
// meanwhile. The pool must be full. Afterwards it checks the sandbox, and removes it.
func (r runtimeCaller) restore(ctx context.Context, from snapshot, grown growthMiB) (took time.Duration, _ error) {
	earlier, podsErr := r.in.Kube.CoreV1().Pods(r.in.namespace).List(ctx, metav1.ListOptions{})
	programs, programsErr := r.in.snapshotPrograms(ctx)
	if err := errors.Join(podsErr, programsErr); err != nil {
		return 0, err
	}
	session := "restored-" + strings.ToLower(rand.Text())
	var restored machine
	err := grown.during(programs, func() (err error) {
		began := time.Now()
		if restored, err = r.startFrom(ctx, session, from); err == nil {
			_, err = restored.RunAs(ctx, "", "", "-c", "true")
		}
		took = time.Since(began)
		return err
	})
	if err != nil {
		return 0, err
	}
	pod, err := r.in.podOfSession(ctx, session)
	if err != nil {
		return 0, err
	}
	if !slices.ContainsFunc(earlier.Items, func(p corev1.Pod) bool { return p.UID == pod.UID }) {
		return 0, errors.New("the snapshot was restored in a new pod, although the pool had a free one")
	}
	return took, errors.Join(restored.verify(ctx, changedFolder, from.source), r.in.forget(ctx, session))
}

// startFrom acquires a new sandbox from a snapshot.
func (r runtimeCaller) startFrom(ctx context.Context, session string, from snapshot) (machine, error) {
	var answer struct{ Token string }
	body := fmt.Sprintf(`{"issueToken": true, "settings": {"snapshot": %q}}`, from.ID)
	err := r.caller.API(ctx, r.in.url(r.runtime, session, initSandbox), "acquire", body, &answer)
	streams := framework.Streams{Client: r.caller.Client, Base: from.source.Base, Token: answer.Token}
	return machine{Streams: streams, session: session}, err
}

func (n installed) podOfSession(ctx context.Context, session string) (*corev1.Pod, error) {
	claims, err := n.Sandbox.SandboxV1alpha1().SandboxClaims(n.namespace).List(ctx,
		metav1.ListOptions{FieldSelector: "spec.sessionID=" + session})
	if err != nil {
		return nil, err
	}
	if len(claims.Items) != 1 {
		return nil, fmt.Errorf("session %s has %d claims: expected one", session, len(claims.Items))
	}
	pods, err := n.PodsOf(ctx, n.namespace, claims.Items[0].UID)
	if err != nil {
		return nil, err
	}
	if len(pods) != 1 {
		return nil, fmt.Errorf("session %s has %d pods: expected one", session, len(pods))
	}
	return &pods[0], nil
}

// processes returns the ID of a program's process in each pod of a namespace that a label selector matches.
func (n installed) processes(ctx context.Context, namespace, selector, program string) (pids []int, _ error) {
	pods, err := n.Kube.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, err
	}
	if len(pods.Items) == 0 {
		return nil, fmt.Errorf("namespace %s has no pod that matches %q", namespace, selector)
	}
	for i := range pods.Items {
		process, err := framework.ProcessOf(pods.Items[i].UID, program)
		if err != nil {
			return nil, err
		}
		pids = append(pids, process.Pid)
	}
	return pids, nil
}

func named(app string) string { return "app.kubernetes.io/name=" + app }

// snapshotPrograms returns the names of all processes that take part in a snapshot, by their IDs.
func (n installed) snapshotPrograms(ctx context.Context) (map[int]string, error) {
	programs := map[int]string{}
	for _, p := range []struct{ name, namespace, selector, program string }{
		{theToolServer, n.namespace, "", "sandbox-tools"},
		{theStore, framework.SystemNamespace, named(snapshotapi.StoreName), framework.ServerName},
		{theServer, framework.SystemNamespace, named(framework.ServerName), framework.ServerName},
		{theGateway, framework.SystemNamespace, named(framework.GatewayName), framework.GatewayName},
	} {
		pids, err := n.processes(ctx, p.namespace, p.selector, p.program)
		if err != nil {
			return nil, err
		}
		for _, pid := range pids {
			programs[pid] = p.name
		}
	}
	return programs, nil
}
