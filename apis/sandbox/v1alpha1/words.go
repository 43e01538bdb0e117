package v1alpha1

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Labels of claims, Sandboxes and the objects of a Sandbox.
const (
	LabelAgentRuntime = "omnia.altairalabs.ai/sandbox-agent-runtime" // the value of spec.agentRuntimeRef.name.
	LabelSession      = "omnia.altairalabs.ai/sandbox-session"       // a claim's spec.sessionID.
	// the Sandbox's UID, on its pod and its other objects. The NetworkPolicy selects the pod by it.
	LabelSandboxUID = "sandbox.omnia/uid"
	LabelPool       = "sandbox.omnia/pool"      // the SandboxPool that the Sandbox was created for, if any.
	LabelAgent      = "sandbox.omnia/agent"     // on the Sandbox of an Agent and on its objects: the Agent's name.
	LabelEnrolment  = "sandbox.omnia/enrolment" // on the Sandbox of an enrolment and on its objects: the name of its claim.
	// on every pod that mounts the workspace volume. If only one node can mount it, these pods are scheduled together.
	LabelVolume      = "sandbox.omnia/volume"
	LabelEgress      = "sandbox.omnia/egress"       // on the objects of a Sandbox with Connections: the name of its egress proxy.
	LabelEgressProxy = "sandbox.omnia/egress-proxy" // on the objects and pods of an egress proxy: its name.
	LabelGroup       = "sandbox.omnia/group"        // on the objects of a group's member: the group's UID.
	LabelMember      = "sandbox.omnia/member"       // on the objects of a group's member: its name.
)

// An administrator allows classes with fullRoot in a namespace by giving it this label and value.
const (
	LabelFullRoot   = "sandbox.omnia/full-root"
	FullRootAllowed = "allowed"
)

// Sandboxes mount a PersistentVolumeClaim as a data volume only if it has LabelMount with a MountAccess as the value, and
// an administrator has given its namespace LabelVolumes with the value VolumesAllowed.
const (
	LabelMount     = "sandbox.omnia/mount"
	LabelVolumes   = "sandbox.omnia/volumes"
	VolumesAllowed = "allowed"
)

// An annotation for objects that Helm or Flux waits for.
const (
	// AnnotationReadyAtRest is set to true to make an AgentSession Ready while it is suspended and after it has succeeded,
	// or a Connection with browserSession although nobody has signed in. Without it, they are Stalled then.
	AnnotationReadyAtRest = "sandbox.omnia/ready-at-rest"
)

// Finalizers that the server sets and removes.
const (
	FinalizerForeground = "sandbox.omnia/foreground" // on a claim that is deleted with propagationPolicy Foreground, until its Sandbox is gone.
	FinalizerOrphan     = "sandbox.omnia/orphan"     // on a claim that is deleted with propagationPolicy Orphan, until its Sandbox is marked to be kept.
	FinalizerHost       = "sandbox.omnia/host"       // on a Sandbox, until its pod and its other objects are gone.
	FinalizerFiles      = "sandbox.omnia/files"      // on a Sandbox, a WorkspaceDirectory or a ProjectVersion, until its directory is removed.
	FinalizerSession    = "sandbox.omnia/session"    // on an AgentSession, until its pod and its Secrets are gone and its usage is reported.
	FinalizerArchive    = "sandbox.omnia/archive"    // on a SandboxSnapshot, until its archive is removed.
)

// Annotations that the server writes.
const (
	// AnnotationTraceparent is on a claim and its Sandbox if the acquire that created the claim was traced: the W3C traceparent of its span.
	// The controllers' spans belong to that trace until the claim is first Bound. Any other text is ignored.
	AnnotationTraceparent = "sandbox.omnia/traceparent"
	// AnnotationCreatedAs is on an AgentSession: the name under which it was created. The server recognises a restored export or
	// backup by it.
	AnnotationCreatedAs = "sandbox.omnia/created-as"
	// AnnotationOriginalUID is on an AgentSession: the UID that it had before any restore. The server deletes the Secrets
	// that a backup tool has restored with it.
	AnnotationOriginalUID = "sandbox.omnia/original-uid"
	// AnnotationRecord is on the Event Ended of a claim: the record of its end, as JSON.
	AnnotationRecord = "sandbox.omnia/record"
	// AnnotationKeep is on a Sandbox whose claim was deleted with propagationPolicy Orphan. The Sandbox stays until someone deletes
	// it.
	AnnotationKeep = "sandbox.omnia/keep"
	// AnnotationWorksFor is on a workspace pod: the UIDs of the objects that it works for, in the order of its task's paths.
	AnnotationWorksFor = "sandbox.omnia/works-for"
	// AnnotationExec is true on a pod in which `/.omnia/sandbox-tools exec -- COMMAND` runs a program with the tool server's environment.
	AnnotationExec = "sandbox.omnia/exec"
)

// Condition types of claims and Sandboxes. Only claims have ProvenanceVerified, ConnectionsIgnored and those about suspension.
const (
	// ConditionReady is true while the claim is Bound. Otherwise its reason and message say what the claim waits for, or why it failed.
	ConditionReady = "Ready"
	// ConditionStalled is true on a claim, a pool, a Connection or an agent session that does not become Ready by itself.
	// It repeats the reason and the message of Ready. Helm and Flux then report a failure instead of waiting.
	ConditionStalled = "Stalled"
	// ConditionProvenanceVerified is true on a claim that acquire created. It is set only when the claim is created.
	ConditionProvenanceVerified = "ProvenanceVerified"
	// ConditionEgressResolved is set if the class allows any egress. It is true while the sandbox can reach all of it. Otherwise the message
	// says what it cannot reach, and why.
	ConditionEgressResolved = "EgressResolved"
	// ConditionIsolationWeakened is true while another NetworkPolicy in the namespace allows more than the sandbox's own policy, or
	// if the sandbox was started although its own policy was not enforced. Otherwise it is not set.
	ConditionIsolationWeakened = "IsolationWeakened"
	// ConditionInsecureEgressTestHosts is true on a sandbox with Connections if the server runs with --insecure-egress-test-hosts. Its reason has
	// the same name.
	ConditionInsecureEgressTestHosts = "InsecureEgressTestHosts"
	// ConditionConnectionsIgnored is true if the AgentRuntime or the ToolRegistry bound a Connection to a role that the class did not offer
	// when the claim was created. Its reason is RoleNotOffered.
	ConditionConnectionsIgnored = "ConnectionsIgnored"
	// ConditionSuspensionUnavailable is true for a claim of 0.6.0 or earlier that has suspendAtEnd, and cannot be suspended.
	// Its reason is NoWorkspace, or SnapshotsUnavailable if the sandbox has a browser session.
	ConditionSuspensionUnavailable = "SuspensionUnavailable"
	// ConditionSuspensionFailed is true if the snapshot for the last suspension has failed. Its reason is the snapshot's.
	ConditionSuspensionFailed = "SuspensionFailed"
	// ConditionResumeFailed is true if the claim was suspended again because its snapshot could not be restored. Its
	// reason has the same name.
	ConditionResumeFailed = "ResumeFailed"
	// ConditionImageMissing is true on a Sandbox while its node does not find the image, or does not find or trust its
	// registry, or is denied access although the class has imagePullSecrets. After 45 seconds its reason changes from
	// ImagePullBackOff to ImageNotFound.
	ConditionImageMissing = "ImageMissing"
	// ConditionReuseUnavailable is true on a Sandbox, and on its pool, if the class has reuse but the cluster does not
	// allow it. Each claim then gets a new pod.
	ConditionReuseUnavailable = "ReuseUnavailable"
	// ConditionImageChangeUnavailable is true on a Sandbox, and on its pool, while the cluster refuses to change the
	// images of the class's pods. A pod is then reused only for its own image.
	ConditionImageChangeUnavailable = "ImageChangeUnavailable"
)

// Reasons of the EgressResolved condition.
const (
	ReasonEgressAllowed         = "EgressAllowed"         // the sandbox can reach all that its class allows.
	ReasonServiceNotFound       = "ServiceNotFound"       // an allowed Service does not exist.
	ReasonServiceIsExternalName = "ServiceIsExternalName" // an allowed Service is an ExternalName, which has no pods.
	ReasonServiceHasNoSelector  = "ServiceHasNoSelector"  // an allowed Service has no selector, or is too large to be read.
	ReasonServicePortNotFound   = "ServicePortNotFound"   // an allowed Service does not have the port, or has no ports at all.
	ReasonServiceOnHostNetwork  = "ServiceOnHostNetwork"  // an allowed Service points to pods with hostNetwork, which a NetworkPolicy cannot select.
	ReasonNoDNSPeers            = "NoDNSPeers"            // the class allows DNS, but the server was started without --dns-peer.
	ReasonDNSUnreachable        = "DNSUnreachable"        // a probe pod that may reach only the server's --dns-peer got no reply from its name server.
	ReasonEgressProxyMoved      = "EgressProxyMoved"      // the egress proxy's Service was deleted, and another Service has taken its address.
)

// Reasons of the IsolationWeakened condition.
const (
	ReasonPolicyAllowsMore  = "PolicyAllowsMore"  // another NetworkPolicy allows more; the message names it.
	ReasonPolicyNotEnforced = "PolicyNotEnforced" // its NetworkPolicy was not enforced when it started, and --egress-isolation is Report.
)

// Reasons of the ConnectionsIgnored condition.
const (
	ReasonRoleNotOffered = "RoleNotOffered" // the class does not offer the role of a binding; the message names both.
)

// Reasons of a claim's lastDisruption. The reason can also be Suspended.
const (
	ReasonRestarted       = "Restarted"       // the container's main process ended, and was started again.
	ReasonOutOfMemory     = "OutOfMemory"     // the container was killed at its memory limit.
	ReasonEvicted         = "Evicted"         // Kubernetes evicted the pod, for example for a full volume; the message quotes why.
	ReasonPodLost         = "PodLost"         // the pod was deleted or ended, and was replaced.
	ReasonSandboxReplaced = "SandboxReplaced" // the claim's Sandbox was deleted, and the claim got another.
	ReasonClaimEnded      = "ClaimEnded"      // an earlier claim of the same session and handle ended.
)

// Reasons of the ProvenanceVerified condition.
const (
	ReasonWrittenByOperator = "WrittenByOperator" // acquire created the claim.
)

// Reasons of the Ready condition while a claim waits or is Bound.
const (
	ReasonSandboxReady      = "SandboxReady"      // Bound: the addresses accept connections.
	ReasonCreating          = "Creating"          // the objects are being created.
	ReasonPodNotReady       = "PodNotReady"       // the pod has not reported ready yet.
	ReasonClearingPrevious  = "ClearingPrevious"  // an earlier sandbox of the claim, or objects with the same name, are being deleted.
	ReasonNameTaken         = "NameTaken"         // an object with the sandbox's name exists and has a different owner.
	ReasonUnschedulable     = "Unschedulable"     // the scheduler cannot schedule the pod; the message is the scheduler's.
	ReasonImagePullBackOff  = "ImagePullBackOff"  // the image cannot be pulled.
	ReasonCrashLoopBackOff  = "CrashLoopBackOff"  // the container keeps exiting.
	ReasonPodRefused        = "PodRefused"        // quota, a LimitRange, Pod Security, a RuntimeClass, a policy or a webhook refuses the pod, or what it needs.
	ReasonWaitingForStorage = "WaitingForStorage" // the workspace volume does not exist yet, has no StorageClass, or cannot be provisioned.
	// the egress proxy for the sandbox's Connections is not running yet, does not respond to the sandbox, or has not
	// confirmed its list of hosts.
	ReasonWaitingForEgressProxy = "WaitingForEgressProxy"
	ReasonEgressNotIsolated     = "EgressNotIsolated"    // the sandbox's NetworkPolicy is not enforced, so its program is not started.
	ReasonAwaitingVariables     = "AwaitingVariables"    // only in an acquire's response: the pod is ready, but has not received its variables yet.
	ReasonResumeFailed          = "ResumeFailed"         // the suspension's snapshot cannot be restored, so the claim is suspended again.
	ReasonCleaning              = "Cleaning"             // the pod of an earlier claim is being prepared for reuse.
	ReasonRestoring             = "Restoring"            // the claim's snapshot is being restored, or waits for the store.
	ReasonSuspended             = "Suspended"            // the sandbox is suspended, and has no pod until it is acquired again.
	ReasonWaitingForGroup       = "WaitingForGroup"      // another member is missing, or cannot be reached yet.
	ReasonWaitingForVolume      = "WaitingForVolume"     // a data volume is not bound, is in use elsewhere, or cannot be mounted.
	ReasonWaitingForGPU         = "WaitingForGPU"        // no node has enough free GPUs.
	ReasonCeilingReached        = "CeilingReached"       // Queued: the runtime has reached its maxConcurrent.
	ReasonSessionLimit          = "SessionLimitReached"  // Queued: the session has reached maxPerSession.
	ReasonInstanceLimit         = "InstanceLimitReached" // Queued: the session has reached the sandbox's maxInstances.
)

// Reasons of a SandboxPool's Ready condition. The reason can also be AgentRuntimeNotFound, SandboxesDisabled, ClassNotFound,
// CeilingReached, InvalidConfiguration, WaitingForStorage, NoWorkspaceStorage, FullRootNotAllowed, VolumeNotAllowed, or
// any reason for which Connections are refused.
const (
	ReasonPoolFull       = "PoolFull"       // True: the pool has the desired number of free Sandboxes.
	ReasonFilling        = "Filling"        // Sandboxes are being created, or their pods are not ready.
	ReasonRefilling      = "Refilling"      // claims have taken Sandboxes, and the pool waits briefly before replacing them.
	ReasonBackOff        = "BackOff"        // the Sandboxes fail or cannot start; the message says why. The pool tries again after a delay.
	ReasonUnknownSandbox = "UnknownSandbox" // the runtime's ToolRegistry does not declare the sandbox.
	ReasonNotPoolable    = "NotPoolable"    // this sandbox must be created for a specific claim, so it cannot be started in advance.
	ReasonPoolExists     = "PoolExists"     // an older pool already serves the same sandbox.
)

// Reasons of the Ready condition of a Failed claim.
const (
	ReasonClassNotFound        = "ClassNotFound"        // the class does not exist.
	ReasonAgentRuntimeNotFound = "AgentRuntimeNotFound" // the AgentRuntime does not exist.
	ReasonSandboxesDisabled    = "SandboxesDisabled"    // the runtime's spec.sandbox.enabled is not true.
	ReasonInvalidConfiguration = "InvalidConfiguration" // a field of the AgentRuntime has a value that cannot be parsed.
	ReasonSandboxRejected      = "SandboxRejected"      // the API server rejected the sandbox's objects.
	ReasonInvalidImageName     = "InvalidImageName"     // the class's image is not an image reference.
	ReasonErrImageNeverPull    = "ErrImageNeverPull"    // the image is not on the node and may not be pulled.
	ReasonImageNotFound        = "ImageNotFound"        // settings.image or its registry is not found, or access to it is denied.
	ReasonSettingNotPermitted  = "SettingNotPermitted"  // the class does not allow the claim's image, size, GPUs, volumes, project or group.
	// the class has fullRoot, and the namespace does not allow that. A claim that already has a Sandbox stays Pending.
	ReasonFullRootNotAllowed = "FullRootNotAllowed"
	// a data volume's PersistentVolumeClaim is missing, or it or its namespace lacks the label. A claim that already has
	// a Sandbox stays Pending.
	ReasonVolumeNotAllowed = "VolumeNotAllowed"
	// a data volume is not writable, has a link in its path, or is of a kind that the pod's nodes cannot mount.
	ReasonVolumeUnusable = "VolumeUnusable"
	// the mount is writable, and its project requires approval. A claim that already has a Sandbox stays Pending.
	ReasonProjectProtected      = "ProjectProtected"
	ReasonSnapshotNotRestorable = "SnapshotNotRestorable" // the class or its image does not match the claim's snapshot.
	ReasonRestoreFailed         = "RestoreFailed"         // the archive is missing or corrupt, or cannot be unpacked.
	ReasonPrepareFailed         = "PrepareFailed"         // the init container could not prepare the sandbox; the message is the container's.
	ReasonNoUserNamespace       = "NoUserNamespace"       // the class runs as root, and no node can give its pod a user namespace.
	ReasonWorkspaceNotSupported = "WorkspaceNotSupported" // the claim has a mount or a targetPath, but the class has no filesystem.workspace.
	ReasonNoWorkspaceStorage    = "NoWorkspaceStorage"    // the class has a filesystem.workspace, but there is no storage for it.
	ReasonMountNotGranted       = "MountNotGranted"       // the claim mounts a configured role, but was not created by acquire.
	ReasonMountNotPermitted     = "MountNotPermitted"     // the class does not declare the mount's role.
	ReasonMountNotFound         = "MountNotFound"         // the mount has mustExist, and its directory does not exist.
	// the directory's path contains a symbolic link, or another claim mounts a parent or a subdirectory of it.
	ReasonInvalidMount          = "InvalidMount"
	ReasonVolumeNotWritable     = "VolumeNotWritable"     // user 65532 cannot write to the workspace volume.
	ReasonVolumeFull            = "VolumeFull"            // the workspace volume has no space left.
	ReasonTooLarge              = "TooLarge"              // the project exceeds a limit; the message names its largest directories.
	ReasonConnectionsNotGranted = "ConnectionsNotGranted" // the claim has Connections, but was not created by acquire.
	ReasonTargetPathNotGranted  = "TargetPathNotGranted"  // the claim has a targetPath, but was not created by acquire.
	ReasonEnrolmentNotGranted   = "EnrolmentNotGranted"   // the claim has an enrolment, but was not created by enrol.
	ReasonSandboxNeverReady     = "SandboxNeverReady"     // the claim was Pending for too long.
	ReasonQueueWaitExceeded     = "QueueWaitExceeded"     // the claim was Queued for too long.
)

// Reasons of the Ready condition of an enrolment that has ended. It may also fail for any reason for which enrol is refused.
const (
	ReasonSessionStored          = "SessionStored"          // Completed: the session is stored.
	ReasonEnrolmentFailed        = "EnrolmentFailed"        // Failed: its pod failed, vanished, or ended with nothing stored; the message quotes the container.
	ReasonEnrolmentUnschedulable = "EnrolmentUnschedulable" // Failed: its pod did not run within five minutes.
	ReasonEnrolmentExpired       = "EnrolmentExpired"       // Failed: no session was stored within maxDuration plus seven minutes.
)

// Reasons of a Connection's Ready condition.
const (
	ReasonAvailable         = "Available"         // True: it has no credentials, its egress proxy has all of them, or a person has signed in.
	ReasonNotEnrolled       = "NotEnrolled"       // False: it has browserSession, and nobody has signed in, or the session has ended.
	ReasonCredentialMissing = "CredentialMissing" // False: a Secret or its key is missing; the message names both.
)

// A Connection's condition CredentialsChecked, and its reasons.
const (
	ConditionCredentialsChecked = "CredentialsChecked" // set if the Connection has credentials.
	ReasonNotUsed               = "NotUsed"            // Unknown: no egress proxy has reported since its spec was written.
	ReasonReported              = "Reported"           // True: a proxy has reported, and Ready has the result.
)

// Reasons of a SandboxSnapshot. The reason can also be TooLarge, or Interrupted if the server, the store or the pod went
// away while it was being taken.
const (
	ReasonWaitingForStore  = "WaitingForStore"  // Running: the store is busy or does not respond.
	ReasonArchiving        = "Archiving"        // Running: the sandbox's processes are stopped, and its files are being copied.
	ReasonStored           = "Stored"           // Ready: the archive is durable.
	ReasonOriginLost       = "OriginLost"       // Failed: the sandbox ended or lost its files before the snapshot was finished.
	ReasonArchiveFailed    = "ArchiveFailed"    // Failed: the sandbox could not archive a file; the message names it.
	ReasonStoreFull        = "StoreFull"        // Failed: the store, or the namespace's share of it, is full.
	ReasonStoreUnavailable = "StoreUnavailable" // Failed: the store is not installed, or cannot be used.
	ReasonTimedOut         = "TimedOut"         // Failed: it took longer than the server's --snapshot-timeout.
)

// Reasons of a SandboxBuild. The reason can also be Archiving, TimedOut, Interrupted, that of a snapshot that has
// failed, or that with which its acquire was refused.
const (
	ReasonWaitingForRecipe  = "WaitingForRecipe"  // Pending: the caller has not sent the steps yet.
	ReasonWaitingForBuild   = "WaitingForBuild"   // Running: a build with the same recipe is running.
	ReasonWaitingForSandbox = "WaitingForSandbox" // Running: its sandbox is queued or starting.
	ReasonBuilding          = "Building"          // Running: its steps are running.
	ReasonBuilt             = "Built"             // Ready: its steps have made the template.
	ReasonCached            = "Cached"            // Ready: an equal build had already made the template.
	ReasonStepFailed        = "StepFailed"        // Failed: the message names the step.
)

// Condition types of ProjectVersions.
const (
	ConditionComplete = "Complete" // true once the phase is Completed.
	// true on a Sandbox and its Final version if one of its pods was removed before the node confirmed that it had stopped.
	ConditionPodUnconfirmed = "PodUnconfirmed"
)

// Reasons of a ProjectVersion. The reason can also be TooLarge, VolumeFull or VolumeNotWritable.
const (
	ReasonInLine             = "InLine"             // Waiting: other promotions come first.
	ReasonWaitingForPod      = "WaitingForPod"      // Waiting: the pod of its sandbox has not ended yet.
	ReasonCannotStart        = "CannotStart"        // Waiting: its pod is refused or does not start; the message quotes the cluster.
	ReasonInterrupted        = "Interrupted"        // Waiting: its pod ended before the promotion finished, and another pod will continue it.
	ReasonPromoting          = "Promoting"          // Running: the promotion is in progress.
	ReasonPromoted           = "Promoted"           // Completed: the changes are in the project.
	ReasonPartlyPromoted     = "PartlyPromoted"     // Completed: some of an ended claim's work may be missing from the project. It is kept for a retry.
	ReasonSuperseded         = "Superseded"         // Completed: a later claim of the session works in the directory, and will promote it.
	ReasonPreviewed          = "Previewed"          // Completed: the changes are listed, and nothing was written.
	ReasonConflicts          = "Conflicts"          // Refused: files were changed on both sides.
	ReasonPlanChanged        = "PlanChanged"        // Refused: the changes no longer match the digest in expect.
	ReasonProjectNotWritable = "ProjectNotWritable" // Refused: the project's path contains a symbolic link, or one of its directories is not writable.
	ReasonProjectNotFound    = "ProjectNotFound"    // Refused: the project was renamed or removed since the work was copied from it.
	ReasonFilesGone          = "FilesGone"          // Failed: the work to promote, or what an undo needs, is no longer there.
	ReasonAbandoned          = "Abandoned"          // Failed: it was deleted, or its pods kept failing, before it changed anything.
	ReasonFileError          = "FileError"          // Failed: any other filesystem error.

	ReasonProposed         = "Proposed"         // Completed: the changes are in the proposal that proposedIn names.
	ReasonRejected         = "Rejected"         // Completed: the proposal was rejected.
	ReasonProposalClosed   = "ProposalClosed"   // Refused: the proposal is no longer pending.
	ReasonInvalidPaths     = "InvalidPaths"     // Refused: paths does not fit the proposal's changes.
	ReasonApprovalRequired = "ApprovalRequired" // Refused: the project began to require approval after the request.
)

// Condition types of AgentSessions, besides Ready.
const (
	ConditionTokenReady           = "TokenReady"           // the reason says how the agent gets its token, or why it gets none.
	ConditionTTLClamped           = "TTLClamped"           // true if the ttl was capped by a maxSessionTTL. Its reason has the same name.
	ConditionSovereigntyViolation = "SovereigntyViolation" // true if the session violates the SovereigntyPolicy; the message names each violation.

	// ConditionSecretsDeleted is true once the Secrets of an ended session have been deleted. Its reason has the same
	// name.
	ConditionSecretsDeleted = "SecretsDeleted"
)

// StatusCauseWebhookFailed is the reason of an entry in an error's details.causes if the sandbox server, and not
// kube-apiserver, has failed to call an admission webhook. The entry's message is the name of the webhook.
const StatusCauseWebhookFailed = "WebhookFailed"

// Reasons of an AgentSession's Ready condition until it ends. While its pod is starting, the reason is that of its Sandbox.
const (
	ReasonAccepted           = "Accepted"           // Pending: the session has passed all policy checks.
	ReasonWaitingForAgent    = "WaitingForAgent"    // Pending: the Agent does not exist. The session waits 10 seconds for it.
	ReasonWaitingForTier     = "WaitingForTier"     // Pending: the Agent's TrustTier does not exist. The session waits 10 seconds for it.
	ReasonQuotaExceeded      = "QuotaExceeded"      // Pending: the Agent has reached its maxConcurrentSessions.
	ReasonSuspendRequested   = "SuspendRequested"   // spec.suspend is true, or a revocation suspends it.
	ReasonBlocked            = "Blocked"            // a revocation blocks it.
	ReasonAssertionPending   = "AssertionPending"   // Provisioning: the Secret of userAssertionRef cannot be read.
	ReasonInputPending       = "InputPending"       // Provisioning: the ConfigMap with the task cannot be read.
	ReasonWaitingForSnapshot = "WaitingForSnapshot" // Provisioning: the session to fork is still running.
	// the broker or the attestation service has not issued a token, or the Secrets cannot be created in the namespace.
	ReasonTokenPending  = "TokenPending"
	ReasonBootstrapping = "Bootstrapping" // Provisioning: the pod has not fetched the session yet.
	ReasonRunning       = "Running"       // Running: the agent is running.
	ReasonIdle          = "Idle"          // Suspended: no activity was reported for its idleTimeout.
	ReasonBeingForked   = "BeingForked"   // Suspended: its files are being copied for a fork.
	ReasonResuming      = "Resuming"      // Suspended: its new pod is not ready yet. A suspended claim that was just acquired also has this reason.
)

// Reasons of the Ready condition of an AgentSession that has ended. If its Sandbox failed, the reason is that of the Sandbox.
const (
	ReasonFinished                    = "Finished"                    // Completed: the agent exited.
	ReasonDisrupted                   = "Disrupted"                   // Completed: its pod was evicted, preempted, deleted or lost.
	ReasonExpired                     = "Expired"                     // Completed: the ttl has expired.
	ReasonDeleted                     = "Deleted"                     // it is being deleted.
	ReasonRevoked                     = "Revoked"                     // Failed: a revocation terminated it.
	ReasonAgentNotFound               = "AgentNotFound"               // Failed: the Agent does not exist.
	ReasonTierNotFound                = "TierNotFound"                // Failed: the TrustTier does not exist.
	ReasonSovereigntyViolation        = "SovereigntyViolation"        // Failed: the SovereigntyPolicy does not allow its image, model, tools or jurisdiction.
	ReasonScopeEscalation             = "ScopeEscalation"             // Failed: it asks for a scope that its Agent does not have.
	ReasonPrincipalUnverified         = "PrincipalUnverified"         // Failed: the ID token is invalid, or belongs to another user.
	ReasonInputInvalid                = "InputInvalid"                // Failed: the ConfigMap's task is too large, or is not text.
	ReasonTaskTooLargeForClaim        = "TaskTooLargeForClaim"        // Failed: the task is larger than 4 KiB, and the TrustTier's mode is Claim.
	ReasonTemplateNotBootstrapCapable = "TemplateNotBootstrapCapable" // Failed: the TrustTier's mode is Claim, but the Agent's bootstrap is None.
	// Failed: it was restored from an export or a backup of an earlier session, so it was not run again.
	ReasonRestored          = "Restored"
	ReasonForkMismatch      = "ForkMismatch"      // Failed: the session to fork is gone, has no files, or has another Agent, user or scopes.
	ReasonAttestationFailed = "AttestationFailed" // Failed: the server has no attestation service, or the service refused.
)

// Reasons that only the outcome of an AgentSession has.
const (
	ReasonTTLReached    = "TTLReached"    // the result is Expired.
	ReasonAgentReported = "AgentReported" // the agent reported the result itself.
	ReasonExited        = "Exited"        // the result follows from the agent's exit code.
)

// Reasons of the TokenReady condition. The reason can also be Blocked or TokenPending.
const (
	ReasonMinted           = "Minted"           // True: the token is in its Secret.
	ReasonBootstrap        = "Bootstrap"        // True: the pod fetches its token from the server.
	ReasonAttestationGated = "AttestationGated" // True: the pod gets its token from the attestation service. Until it does, Ready also has this reason.
	ReasonWithdrawn        = "Withdrawn"        // False: the session is suspended or has ended, and gets no more tokens.
)

// Reasons of a refused activity or result.
const (
	StatusReasonSessionEnded metav1.StatusReason = "SessionEnded" // 409: the AgentSession has ended.
)

// Reasons of a refused acquire, touch or release. Each is the reason of the returned Status, and is listed with its HTTP status
// code.
const (
	StatusReasonSandboxesDisabled    metav1.StatusReason = "SandboxesDisabled"    // 403: the runtime's spec.sandbox.enabled is not true.
	StatusReasonInvalidConfiguration metav1.StatusReason = "InvalidConfiguration" // 422: a field of the AgentRuntime, ToolRegistry or Workspace cannot be parsed.
	StatusReasonMaxPerSession        metav1.StatusReason = "MaxPerSession"        // 403: the session has reached the runtime's maxPerSession.
	StatusReasonMaxInstances         metav1.StatusReason = "MaxInstances"         // 403: the session has reached the sandbox's maxInstances.
	StatusReasonMaxSuspended         metav1.StatusReason = "MaxSuspended"         // 403: too many claims of the runtime are suspended.
	StatusReasonMaxWaiting           metav1.StatusReason = "MaxWaiting"           // 429: too many claims of the runtime are waiting for a sandbox.
	StatusReasonUnknownSandbox       metav1.StatusReason = "UnknownSandbox"       // 422: the handle names a sandbox that the ToolRegistry does not declare.
	// 410: the claim does not exist, and either mustExist is set or its mount must be declared again.
	StatusReasonSandboxEnded metav1.StatusReason = "SandboxEnded"
	// 409: the handle's claim already exists with a different mount or different settings.
	StatusReasonDeclarationMismatch metav1.StatusReason = "DeclarationMismatch"
	StatusReasonSandboxFailed       metav1.StatusReason = "SandboxFailed" // 409: the claim failed; the message is its Ready message.
)

// Reasons of an acquire whose mount is refused.
const (
	// 403: the user is not verified, or may not declare the mount; the message names the check that failed.
	StatusReasonDelegationRefused metav1.StatusReason = "DelegationRefused"
	StatusReasonUnknownMountRole  metav1.StatusReason = "UnknownMountRole" // 422: neither the server nor the Workspace has the role.
	StatusReasonInvalidMountRole  metav1.StatusReason = "InvalidMountRole" // 422: the Workspace's role has an invalid path.
	// 403: the handle's claim mounts a role other than scratch, but was not created by acquire.
	StatusReasonMountNotGranted    metav1.StatusReason = "MountNotGranted"
	StatusReasonMountNotPermitted  metav1.StatusReason = "MountNotPermitted"  // 403: the class does not declare the role.
	StatusReasonNoWorkspaceStorage metav1.StatusReason = "NoWorkspaceStorage" // 403: the namespace has no workspace volume.
	StatusReasonMountNotFound      metav1.StatusReason = "MountNotFound"      // 404: the directory does not exist.
	// 409: the path contains a symbolic link, or another claim mounts a parent or a subdirectory of it.
	StatusReasonInvalidMount   metav1.StatusReason = "InvalidMount"
	StatusReasonMaxDirectories metav1.StatusReason = "MaxDirectories" // 403: the namespace has too many WorkspaceDirectories.
)

// Reasons of an acquire whose Connections are refused. A waiting claim fails with the same reasons.
const (
	StatusReasonConnectionNotFound metav1.StatusReason = "ConnectionNotFound" // 422: a bound Connection does not exist.
	StatusReasonConnectionRequired metav1.StatusReason = "ConnectionRequired" // 422: the class requires a role that is not bound.
	// 409: two bound Connections name the same host or give a variable different values, or the Connections together
	// have more than 16 entries in tcp.
	StatusReasonConnectionsConflict metav1.StatusReason = "ConnectionsConflict"
	// 409: the class sets one of the Connection's variables, or uses the directory of HOME that the variable points into.
	StatusReasonConnectionVariableReserved metav1.StatusReason = "ConnectionVariableReserved"
	// 422: the role does not accept a browser session, or the class's network cannot carry the Connection; for enrol,
	// the Connection has no browserSession.
	StatusReasonConnectionKindNotAccepted metav1.StatusReason = "ConnectionKindNotAccepted"
	StatusReasonNotEnrolled               metav1.StatusReason = "NotEnrolled"     // 409: nobody has signed in, or the session has ended.
	StatusReasonUserNotVerified           metav1.StatusReason = "UserNotVerified" // 403: a perUser Connection or an enrolment needs a verified user, or the claim is another user's.
	StatusReasonInvalidClass              metav1.StatusReason = "InvalidClass"    // 422: an argument of the class cannot be rendered.
)

// Reasons of a refused enrol, besides those for Connections.
const (
	StatusReasonEnrolmentInProgress    metav1.StatusReason = "EnrolmentInProgress"    // 409: another person is signing in to this Connection.
	StatusReasonEnrolmentNotConfigured metav1.StatusReason = "EnrolmentNotConfigured" // 422: the class for the enrolment does not exist.
	StatusReasonClassNotInteractive    metav1.StatusReason = "ClassNotInteractive"    // 422: the class lacks enrolment, view or a role with a session.
	StatusReasonWorkspaceNotSupported  metav1.StatusReason = "WorkspaceNotSupported"  // 422: the class has a filesystem.workspace.
)

// Reasons of a failed suspension or resume, in a class with snapshots.
const (
	StatusReasonSuspensionFailed metav1.StatusReason = "SuspensionFailed" // 422: the snapshot has failed.
	StatusReasonResumeFailed     metav1.StatusReason = "ResumeFailed"     // 422: the snapshot cannot be restored. The claim stays suspended.
)

// Reasons of a sync, an undo or a retry that could not begin.
const (
	StatusReasonNoTargetPath         metav1.StatusReason = "NoTargetPath"         // 409: the sandbox has no targetPath.
	StatusReasonNoWorkspace          metav1.StatusReason = "NoWorkspace"          // 409: its class has no filesystem.workspace.
	StatusReasonEditedInPlace        metav1.StatusReason = "EditedInPlace"        // 409: it mounts a configured role, which needs no promotion.
	StatusReasonSandboxNotReady      metav1.StatusReason = "SandboxNotReady"      // 409: the claim is not Bound.
	StatusReasonTargetPathNotGranted metav1.StatusReason = "TargetPathNotGranted" // 403: the claim was not created by acquire.
	StatusReasonNotUndoable          metav1.StatusReason = "NotUndoable"          // 409: the version changed nothing, or is being deleted.
	StatusReasonNotRetriable         metav1.StatusReason = "NotRetriable"         // 409: the version is not a failed or refused promotion.
	// 429: the namespace has too many waiting promotions, or too many ProjectVersions.
	StatusReasonMaxPromotions metav1.StatusReason = "MaxPromotions"
)

// Reasons of requests that a SandboxProject's rules or the state of a proposal refuse.
const (
	// 403: the mount is writable, and overlaps a project that requires approval.
	StatusReasonProjectProtected metav1.StatusReason = "ProjectProtected"
	// 403: the project has spec.maxProposals proposals waiting, so it gets no new claim.
	StatusReasonMaxProposals metav1.StatusReason = "MaxProposals"
	// 409: the claim's project does not require approval, so there is nothing to propose.
	StatusReasonApprovalNotRequired metav1.StatusReason = "ApprovalNotRequired"
	// 409: the version is not a proposal that is waiting for a decision.
	StatusReasonNotPending metav1.StatusReason = "NotPending"
)

// Reasons of a refused acquire or touch that asks for more than a plain sandbox.
const (
	StatusReasonSuspended         metav1.StatusReason = "Suspended"         // 409: the sandbox is suspended, and the call may not resume it.
	StatusReasonNoToolServer      metav1.StatusReason = "NoToolServer"      // 422: variables, tokens and previews need a class with toolServer.
	StatusReasonVariableReserved  metav1.StatusReason = "VariableReserved"  // 422: the class or one of its Connections sets the variable.
	StatusReasonEgressNotExcluded metav1.StatusReason = "EgressNotExcluded" // 422: requireNoEgress is set, and the sandbox would have egress.
	// 422: no Connection allows a listed host, or the class's DNS or Services would bypass the list.
	StatusReasonHostsNotPermitted metav1.StatusReason = "HostsNotPermitted"
	// 409: a new list of hosts is not known to be in force, so the sandbox may still reach the earlier hosts.
	StatusReasonHostsNotConfirmed metav1.StatusReason = "HostsNotConfirmed"
	// 403: the class does not allow the image, the size, the GPUs, a volume, the project or a group, or a group cannot do this.
	StatusReasonSettingNotPermitted metav1.StatusReason = "SettingNotPermitted"
	// 403: the class has fullRoot, and the namespace lacks the label for it or enforces the restricted standard.
	StatusReasonFullRootNotAllowed metav1.StatusReason = "FullRootNotAllowed"
	// 403: a data volume's PersistentVolumeClaim is missing, or it or its namespace lacks the label.
	StatusReasonVolumeNotAllowed metav1.StatusReason = "VolumeNotAllowed"
	// 422: settings.image or its registry is not found, or access to it is denied; the message quotes the registry.
	StatusReasonImageNotFound metav1.StatusReason = "ImageNotFound"
)

// Reasons of a refused snapshot, or of a refused acquire that names one.
const (
	// 422: the class has no snapshots, or the sandbox has a browser session.
	StatusReasonSnapshotsUnavailable metav1.StatusReason = "SnapshotsUnavailable"
	StatusReasonMaxSnapshots         metav1.StatusReason = "MaxSnapshots" // 403: the namespace has too many snapshots or builds.
	// 404: the runtime has no Ready snapshot with this name or ID.
	StatusReasonSnapshotNotFound metav1.StatusReason = "SnapshotNotFound"
	// 422: the class has no snapshots, or has another user or fullRoot than the snapshot, or the request names another image.
	StatusReasonSnapshotNotRestorable metav1.StatusReason = "SnapshotNotRestorable"
)

// Reasons of a request for sandboxclaims/proxy that the sandbox did not answer.
const (
	StatusReasonNotBound        metav1.StatusReason = "NotBound"        // 409: the claim is not Bound; the message says what it is waiting for.
	StatusReasonUnknownPort     metav1.StatusReason = "UnknownPort"     // 404: the class has no port of this name.
	StatusReasonPortUnreachable metav1.StatusReason = "PortUnreachable" // 502: the port refused or dropped the connection, or responded with a redirect.
)

// Each of these functions reports whether err is a refusal with the reason in its name.

func IsSandboxesDisabled(err error) bool   { return is(err, StatusReasonSandboxesDisabled) }
func IsMaxPerSession(err error) bool       { return is(err, StatusReasonMaxPerSession) }
func IsMaxInstances(err error) bool        { return is(err, StatusReasonMaxInstances) }
func IsMaxWaiting(err error) bool          { return is(err, StatusReasonMaxWaiting) }
func IsUnknownSandbox(err error) bool      { return is(err, StatusReasonUnknownSandbox) }
func IsSandboxEnded(err error) bool        { return is(err, StatusReasonSandboxEnded) }
func IsSandboxFailed(err error) bool       { return is(err, StatusReasonSandboxFailed) }
func IsDeclarationMismatch(err error) bool { return is(err, StatusReasonDeclarationMismatch) }

func is(err error, reason metav1.StatusReason) bool { return apierrors.ReasonForError(err) == reason }
