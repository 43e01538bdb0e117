package isolation

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	data     = "data"
	dataPath = "/data"
)

// withVolume gives a class with the tool server this claim as the volume data.
func withVolume(base change, claim string, access v1alpha1.MountAccess) change {
	return func(s *v1alpha1.SandboxClassSpec) {
		base(s)
		s.Volumes = []v1alpha1.DataVolume{{Name: data, PersistentVolumeClaim: claim, MountPath: dataPath, Access: access}}
	}
}

func asking(mount v1alpha1.VolumeMount) *v1alpha1.SandboxSettings {
	mount.Name = data
	return &v1alpha1.SandboxSettings{Volumes: []v1alpha1.VolumeMount{mount}}
}

// answers waits until the server's caches have a label, and returns the refusal with this reason, or nil for "".
func (w *world) answers(reason metav1.StatusReason, name string, settings *v1alpha1.SandboxSettings) error {
	w.t.Helper()
	var refusal error
	framework.Eventually(w.t, framework.NoticeTimeout, "an acquire gets "+string(reason), func(ctx context.Context) (bool, error) {
		_, refusal = w.agent.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(ctx, v1alpha1.AnyClaim,
			acquireOf(name, token(), settings), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return apierrors.ReasonForError(refusal) == reason && (reason != "" || refusal == nil), nil
	}, func(as bool) bool { return as })
	return refusal
}

func TestVolumes_OnlyWithBothLabels(t *testing.T) {
	t.Parallel()
	const notAllowed = v1alpha1.StatusReasonVolumeNotAllowed
	w := newWorld(t, map[string]change{
		"reader": withVolume(withToolServer, data, "ReadOnly"), "writer": withVolume(withToolServer, data, "ReadWrite"),
	})
	w.DataFolder(t, w.namespace, data)
	refused := func(p *proof, name, words string) {
		err := w.answers(notAllowed, name, nil)
		p.attempted(strings.Contains(err.Error(), words), "%v", err)
	}

	ofClaim := prove(t, "volumes: a class cannot mount a claim without its label, or write to one that is labelled ReadOnly")
	label(t, w.namespace, v1alpha1.LabelVolumes+"=allowed")
	refused(ofClaim, "reader", "lacks the label")
	w.Create(t, framework.MakeClaim("written", w.namespace, runtimeName, "reader-"+w.namespace).Obj())
	written := w.Claim(t, w.namespace, "written", func(c *v1alpha1.SandboxClaim) bool { return framework.Reason(c) != "" })
	ofClaim.attempted(framework.Reason(written) == string(notAllowed), "a person's claim: %s", framework.Reason(written))
	w.AllowVolume(t, w.namespace, data, v1alpha1.MountReadOnly)
	refused(ofClaim, "writer", "sandbox.omnia/mount=ReadWrite")
	running := w.bound("reader", "labelled")
	ofClaim.controlled(framework.Bound(running.claim), "with the label, a read-only class is Bound")

	ofNamespace := prove(t, "volumes: a namespace without the label gets none")
	ofNamespace.controlled(w.answers("", "reader", nil) == nil, "with the label, an acquire is accepted")
	label(t, w.namespace, v1alpha1.LabelVolumes+"-")
	refused(ofNamespace, "reader", "namespace "+w.namespace+" lacks the label")

	removal := prove(t, "volumes: removing the label discards free pods, and stops new mounts")
	w.AllowVolume(t, w.namespace, data, v1alpha1.MountReadOnly)
	w.Create(t, framework.MakePool(w.namespace, runtimeName, "reader", 1))
	free := func(count int) int {
		return framework.Eventually(t, framework.PodTimeout, "the pool has its pods", func(ctx context.Context) (int, error) {
			pods, err := w.Kube.CoreV1().Pods(w.namespace).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelPool})
			return len(pods.Items), err
		}, func(found int) bool { return found == count })
	}
	removal.controlled(free(1) == 1, "with the label, the pool has a pod")
	_, err := w.Kubectl(t.Context(), "label", "--namespace", w.namespace, "pvc", data, v1alpha1.LabelMount+"-")
	require.NoError(t, err)
	removal.attempted(free(0) == 0, "without it, the pool has none")
	require.NoError(t, w.Client.Delete(t.Context(), running.pod))
	lost := w.Claim(t, w.namespace, running.claim.Name, func(c *v1alpha1.SandboxClaim) bool {
		return framework.Reason(c) == string(notAllowed)
	})
	removal.attempted(!framework.Bound(lost), "a sandbox that has lost its pod gets no other: %s", framework.Reason(lost))
}

func TestVolumes_ARequestCannotWidenOrHide(t *testing.T) {
	t.Parallel()
	const notPermitted = v1alpha1.StatusReasonSettingNotPermitted
	w := newFullRootWorld(t, map[string]change{
		"reader": withVolume(asFullRoot, data, "ReadOnly"), "writer": withVolume(asFullRoot, data, "ReadWrite"),
	})
	w.DataFolder(t, w.namespace, data)
	w.AllowVolume(t, w.namespace, data, v1alpha1.MountReadWrite)
	agent := w.fromAgent()
	write := []string{"write", dataPath}

	p := prove(t, "volumes: not even full root can write to one that its class or its request makes read-only")
	reader := w.bound("reader", "reader").machine(agent)
	p.denied("by the class", reader.tryAs("root", write)[0])
	p.denied("by the class", reader.tryAs("root", []string{"mount", dataPath})[0])
	narrowed := w.boundWith("writer", "narrowed", asking(v1alpha1.VolumeMount{Access: "ReadOnly"}))
	p.denied("by the request", narrowed.machine(agent).tryAs("root", write)[0])
	_, err := w.asksFor("reader", "wider", asking(v1alpha1.VolumeMount{Access: "ReadWrite"}))
	p.attempted(apierrors.ReasonForError(err) == notPermitted, "%v", err)
	p.allowed("in a writable class", w.bound("writer", "writer").machine(agent).tryAs("root", write)[0])

	p = prove(t, "volumes: a mount path cannot hide the tools or the certificates")
	for _, path := range []string{v1alpha1.ToolsPath, v1alpha1.ToolsPath + "/trust", "/etc/ssl/certs", "/usr/local"} {
		_, err := w.asksFor("reader", token(), asking(v1alpha1.VolumeMount{MountPath: path}))
		p.attempted(apierrors.ReasonForError(err) == notPermitted, "%s: %s", path, apierrors.ReasonForError(err))
	}
	p.controlled(w.answers("", "reader", asking(v1alpha1.VolumeMount{MountPath: "/srv"})) == nil, "/srv is accepted")
}

func TestVolumes_AndTheWorkspace(t *testing.T) {
	t.Parallel()
	require.NoError(t, shared.prepared)
	namespace := shared.cluster.Namespace(t)
	workspace := workspacerules.VolumeName(namespace)
	besideWorkspace := func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		s.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: framework.WorkspacePath}}
	}
	w := newWorldIn(t, namespace, map[string]change{
		"whole": withVolume(withToolServer, workspace, "ReadOnly"), "beside": withVolume(besideWorkspace, data, "ReadOnly"),
	})
	w.CreateWorkspace(t, framework.MakeWorkspace(namespace))
	folder := w.DataFolder(t, namespace, data)
	before := framework.Fingerprint(t, folder)
	w.AllowVolume(t, namespace, data, v1alpha1.MountReadOnly)
	beside := w.bound("beside", "beside")

	p := prove(t, "volumes: the workspace volume is never one, and no mount path hides the workspace")
	w.AllowVolume(t, namespace, workspace, v1alpha1.MountReadWrite)
	_, err := w.asksFor("whole", "whole", nil)
	p.attempted(apierrors.ReasonForError(err) == v1alpha1.StatusReasonVolumeNotAllowed, "with both labels: %v", err)
	_, err = w.asksFor("beside", "hiding", asking(v1alpha1.VolumeMount{MountPath: framework.WorkspacePath + "/data"}))
	p.attempted(apierrors.ReasonForError(err) == v1alpha1.StatusReasonSettingNotPermitted, "%v", err)
	p.controlled(framework.Bound(beside.claim), "another claim beside the workspace is Bound")

	p = prove(t, "volumes: mounting changes no owner or mode")
	p.attempted(slices.Equal(before, framework.Fingerprint(t, folder)), "read-only, beside a workspace")
	class := attackerClass("writable").With(withVolume(besideWorkspace, data, "ReadWrite"))
	err = w.Client.Create(t.Context(), class.Cluster(), client.DryRunAll)
	p.attempted(apierrors.IsInvalid(err), "a writable one beside a workspace: %v", err)
	w.sparesAWritableVolume(p)
}

// sparesAWritableVolume has a pod with fsGroup as its control, which changes a volume of the same kind.
func (w *world) sparesAWritableVolume(p *proof) {
	t := w.t
	other := newWorld(t, map[string]change{"writer": withVolume(withToolServer, data, "ReadWrite")})
	folder := other.DataFolder(t, other.namespace, data)
	require.NoError(t, os.Chown(folder, int(v1alpha1.DefaultUID), 0))
	other.AllowVolume(t, other.namespace, data, v1alpha1.MountReadWrite)
	before := framework.Fingerprint(t, folder)
	other.bound("writer", "writer")
	p.attempted(slices.Equal(before, framework.Fingerprint(t, folder)), "writable")

	folder = w.DataFolder(t, w.namespace, "control")
	before = framework.Fingerprint(t, folder)
	pod := attackerPod(w.namespace, "control", nil, "serve", "-http", "8080")
	pod.Spec.ServiceAccountName = "default"
	pod.Spec.SecurityContext.FSGroup = new(v1alpha1.DefaultUID)
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "control"}
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: data, VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
	pod.Spec.Containers[0].VolumeMounts = append(pod.Spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: data, MountPath: dataPath})
	w.StartPod(t, pod)
	p.controlled(!slices.Equal(before, framework.Fingerprint(t, folder)), "a pod with fsGroup changes them")
}

func TestVolumes_TheServersTokenNeedsTheNamespacesLabel(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, nil)
	config, err := w.AsServiceAccount(t.Context(), framework.SystemNamespace, framework.ServerName)
	require.NoError(t, err)
	server, err := client.New(config, client.Options{DryRun: new(true)})
	require.NoError(t, err)
	s := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "stolen", UID: "uid"}}
	s.Spec.ToolsImage = framework.ToolsImage
	create := func(claim string) error {
		s.Spec.Class = attackerClass("").With(withVolume(asFullRoot, claim, "ReadOnly")).Cluster().Spec.SandboxClassSpec
		return server.Create(t.Context(), sandboxpod.Pod(s, "stolen-0"))
	}

	p := prove(t, "volumes: the server's token mounts no claim without the namespace's label, and never the workspace with root")
	err = framework.Eventually(t, framework.Shortly, "only the volume is refused", func(context.Context) (error, error) {
		return create(data), nil
	}, func(err error) bool { return err == nil || strings.Contains(err.Error(), v1alpha1.LabelVolumes) })
	p.attempted(apierrors.IsForbidden(err), "without the label: %s", apierrors.ReasonForError(err))
	label(t, w.namespace, v1alpha1.LabelVolumes+"=allowed")
	err = framework.Eventually(t, framework.Shortly, "the pod is admitted", func(context.Context) (error, error) {
		return create(data), nil
	}, func(err error) bool { return err == nil })
	p.controlled(err == nil, "with the label, the same pod is admitted")
	err = create(workspacerules.VolumeName(w.namespace))
	p.attempted(apierrors.IsForbidden(err), "the workspace volume with root: %s", apierrors.ReasonForError(err))
}

func TestVolumes_TheCleaningLeavesThemAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{"reused": withVolume(func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		s.Image = machineImage
		s.GatewayOnly = true
		s.Reuse = true
	}, data, "ReadWrite")})
	folder := w.DataFolder(t, w.namespace, data)
	require.NoError(t, os.Chmod(folder, 0o777))
	w.AllowVolume(t, w.namespace, data, v1alpha1.MountReadWrite)
	first := w.bound("reused", "first")
	first.try([]string{"fill", dataPath, "1Ki"}, []string{"fill", "/tmp", "1Ki"})
	before := framework.Fingerprint(t, folder)
	require.NoError(t, w.Client.Delete(t.Context(), first.claim))
	second := w.bound("reused", "second")
	require.Equal(t, first.pod.UID, second.pod.UID)

	p := prove(t, "volumes: the cleaning of a reused pod does not touch one")
	require.FileExists(t, folder+"/filled")
	p.attempted(slices.Equal(before, framework.Fingerprint(t, folder)), "the volume is as the first claim has left it")
	listed, err := w.Shell(t.Context(), second.pod, "/", "cat /tmp/filled")
	p.controlled(err != nil && strings.Contains(listed+err.Error(), "No such file"), "the same file in /tmp is gone")
}
