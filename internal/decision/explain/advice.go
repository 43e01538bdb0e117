package explain

import (
	"cmp"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// remedies say what to do, by the reason of a claim's Ready condition.
var remedies = map[string]string{
	"": "If this persists, the server has no leader: see kubectl get lease,pods -n sandbox-system",

	v1alpha1.ReasonCeilingReached: "Wait, end a sandbox with kubectl sandbox release, or raise spec.sandbox.maxConcurrent of {runtime}.",
	v1alpha1.ReasonSessionLimit:   "Release another sandbox of this session, or raise spec.sandbox.maxPerSession of {runtime}.",
	v1alpha1.ReasonInstanceLimit:  "Release another instance of this sandbox in the same session.",

	v1alpha1.ReasonCreating:         "Wait: its pod is starting.",
	v1alpha1.ReasonWaitingForGroup:  "Wait. If this persists, look at its other members: kubectl sandbox ls",
	v1alpha1.ReasonCleaning:         "Wait: it gets a new pod if this one is not ready in time.",
	v1alpha1.ReasonClearingPrevious: "Wait until its previous pod has terminated. If this persists, check that the pod's node is still reachable.",
	v1alpha1.ReasonSuspended:        "To resume it, acquire it or call one of its tools through the gateway. To end it: kubectl sandbox release {claim}",
	v1alpha1.ReasonResuming:         "Wait until its previous pod has terminated. If this persists, check that the pod's node is still reachable.",
	v1alpha1.ReasonNameTaken:        "Delete the object that is named above.",
	v1alpha1.ReasonPodRefused:       "Change the quota or the policy that is named above, and the pod is retried automatically. Or correct {class}. {replace}",
	v1alpha1.ReasonUnschedulable:    "Add a node that fits, or change the resources, nodeSelector or tolerations of {class}. {replace}",
	v1alpha1.ReasonImagePullBackOff: "Check the image name, and that the nodes can pull the image. If the name is wrong in {class}, correct it there. " +
		"A private image needs imagePullSecrets. {replace}",
	v1alpha1.ReasonCrashLoopBackOff: "Read its logs: kubectl sandbox logs {claim}\n" +
		"Correct the image, args or memory limit of {class}. An image that runs no server needs toolServer: {}. {replace}",
	v1alpha1.ReasonPodNotReady: "If this persists, read its logs: kubectl sandbox logs {claim}\n" +
		"Its program must keep running, and listen on all addresses at the port that {class} probes. {replace}",

	v1alpha1.ReasonClassNotFound:        "Create {class} so that this namespace may use it, or correct the classRef that names it.",
	v1alpha1.ReasonAgentRuntimeNotFound: "Create {runtime}.",
	v1alpha1.ReasonSandboxesDisabled:    "Set spec.sandbox.enabled of {runtime} to true.",
	v1alpha1.ReasonInvalidConfiguration: "Correct the field of {runtime} that is named above.",
	v1alpha1.ReasonErrImageNeverPull:    "Load the image on the nodes, or change the imagePullPolicy of {class}.",
	v1alpha1.ReasonNoUserNamespace:      "Change the user, nodeSelector or runtimeClassName of {class}, or add nodes that support user namespaces.",
	v1alpha1.ReasonQueueWaitExceeded:    "Raise the limit that is named above, or wait until fewer sandboxes are in use.",

	v1alpha1.ReasonSettingNotPermitted: "Ask for settings that {class} allows, or widen its allowedSettings, volumes or gpus.",
	v1alpha1.ReasonImageNotFound: "If the image's name is wrong, ask for a new sandbox with the right one. " +
		"Otherwise push the image, or give {class} imagePullSecrets that may pull it. " +
		"The nodes must trust the registry's certificate. If they use a mirror, check that its upstream is up.",
	v1alpha1.ReasonFullRootNotAllowed: "Ask an administrator to run the command above, or use a class without fullRoot.",

	v1alpha1.ReasonVolumeNotAllowed: "Follow the advice above, or remove the volume from {class}.",
	v1alpha1.ReasonVolumeUnusable:   "Follow the advice above, or remove the volume from {class}.",
	v1alpha1.ReasonWaitingForVolume: "Follow the advice above. The pod starts as soon as its node can mount the volume.",
	v1alpha1.ReasonWaitingForGPU: "Wait until another pod gives up its GPUs, or add a node that has some. " +
		"If no node lists the resource, install its device plugin, or correct gpus.resource of {class}.",

	v1alpha1.ReasonRestoring: "Wait: its snapshot is being restored. If that makes no progress, check the store: " +
		"kubectl get deployment sandbox-snapshot-store -n sandbox-system",
	v1alpha1.ReasonResumeFailed: "Fix the cause that is named above, and acquire it again. Its snapshot is kept meanwhile.",
	v1alpha1.ReasonRestoreFailed: "If the files did not fit, ask for a sandbox with more disk. " +
		"If the archive is missing or corrupt, use another snapshot, or take a new snapshot of a running sandbox.",
	v1alpha1.ReasonProjectProtected: "Release the claim, and work on a copy of the project instead.",
	v1alpha1.ReasonSnapshotNotRestorable: "Give {class} snapshots: true, and the user and fullRoot that the snapshot " +
		"was taken with. It must also have or allow the snapshot's image. Otherwise take a new snapshot.",

	v1alpha1.ReasonWaitingForStorage: "See what the volume waits for: kubectl describe {volume}\n" +
		"If it has no StorageClass, set a default StorageClass for the cluster. The claim then continues automatically.",
	v1alpha1.ReasonNoWorkspaceStorage:    "Give the namespace a workspace volume as described above, or use a class without filesystem.workspace.",
	v1alpha1.ReasonWorkspaceNotSupported: "Use a class that has filesystem.workspace. It cannot be added to {class}.",
	v1alpha1.ReasonMountNotGranted:       "Only an acquire call can give a claim this mount: remove the mount, or use kubectl sandbox run --mount.",
	v1alpha1.ReasonMountNotPermitted:     "Add the role {role} to spec.mounts of {class}.",
	v1alpha1.ReasonMountNotFound:         "Check the mount's id. Create its directory on the workspace volume, or set mustExist of the role {role} to false.",
	v1alpha1.ReasonInvalidMount: "If the mount's path contains a symbolic link, replace it with a directory. " +
		"If another claim is named above, release that one.",
	v1alpha1.ReasonVolumeNotWritable: "Make the workspace volume writable by user 65532: run chown where the volume is stored. To find it: " +
		"kubectl describe {volume}",
	v1alpha1.ReasonVolumeFull: "Delete files from the workspace volume, or enlarge it: kubectl edit {volume}",
	v1alpha1.ReasonTooLarge:   "Move large directories out of the project, or raise the server's --project-max-files and --project-max-bytes.",

	v1alpha1.ReasonNotEnrolled:      "Have somebody sign in with the command shown above.",
	v1alpha1.ReasonEnrolmentExpired: "Sign in sooner, or allow more time with --max-duration.",
	v1alpha1.ReasonWaitingForEgressProxy: "Wait: the first sandbox with these Connections starts their proxy. " +
		"If this persists, fix the cause that is named above.",
	v1alpha1.ReasonEgressNotIsolated: "Follow the advice above, and the pod retries automatically. " +
		"kubectl sandbox version shows whether the cluster enforces NetworkPolicy.",
}

func (f Facts) advice() string {
	claim := f.Claim
	in := " -n " + claim.Namespace
	if claim.DeletionTimestamp == nil && claim.Status.Phase == v1alpha1.PhaseBound && claim.Status.SyncError != "" {
		return "Its last promotion did not reach the project. To preview a new one: kubectl sandbox sync --preview " + claim.Name + in
	}
	if claim.DeletionTimestamp != nil || claim.Status.Phase == v1alpha1.PhaseBound || claim.Status.Phase == v1alpha1.PhaseCompleted {
		return ""
	}
	advice := cmp.Or(f.fullRootRemedy(), f.pullRemedy(), f.sizeRemedy(), remedies[f.reason()],
		"Fix the cause that is named above.")
	if f.reason() == v1alpha1.ReasonClassNotFound && f.Class != nil && claim.Spec.ClassRef.Kind == v1alpha1.SandboxClassKind {
		advice = "{class} now exists."
	}
	s := f.Sandbox
	if s != nil && s.Spec.ToolsImage != "" && strings.Contains(f.summary(), s.Spec.ToolsImage) && !f.isRateLimited() {
		advice = "The nodes lack the server's own image " + s.Spec.ToolsImage + ": load it on them, or install the server with images that they can pull. " +
			"If the server uses a pull secret, it must exist in this namespace too."
	}
	switch {
	case claim.Status.Phase != v1alpha1.PhaseFailed:
	case claim.Spec.Enrolment != nil:
		advice += "\nTo try again: kubectl sandbox enrol " + claim.Spec.Enrolment.Connection + in
	case v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		advice += "\nTo try again: kubectl sandbox retry {claim}"
	default:
		advice += "\nTo try again, delete the claim and create it again."
	}
	role := claim.Spec.Mounted().Role
	if role == v1alpha1.MountRoleSession { // a class offers it by offering scratch
		role = v1alpha1.MountRoleScratch
	}
	replace := ""
	if claim.Status.SandboxName != "" && claim.Spec.Enrolment == nil {
		replace = "\nChanges to a class apply only to new sandboxes. To get one: kubectl delete sbx " + claim.Status.SandboxName + in
	}
	return strings.NewReplacer("{claim}", claim.Name+in, "{class}", f.class(), "{runtime}", "AgentRuntime "+claim.RuntimeName(), " {replace}", replace,
		"{role}", role, "{volume}", "pvc "+workspacerules.VolumeName(claim.Namespace)+in).Replace(advice)
}
