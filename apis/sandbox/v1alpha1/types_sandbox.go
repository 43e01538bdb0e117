package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:method=GetScale,verb=get,subresource=scale,result=k8s.io/api/autoscaling/v1.Scale
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"
// +k8s:supportsSubresource="/scale"

// Sandbox is one pod with its NetworkPolicy, Service and EndpointSlice. A SandboxClaim is bound to it as a
// PersistentVolumeClaim is bound to a PersistentVolume. Only the server creates and updates Sandboxes. If you delete one, its
// pod ends, and its claim gets a new Sandbox with a different address.
type Sandbox struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The NetworkPolicy and the Service have the Sandbox's name.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec defines the pod, and whom it is for. It is immutable, except for claimRef, reuses, the image of a
	// reusable pod, and the fields that control when the pod stops.
	Spec SandboxSpec `json:"spec"`
	// status is the observed state of the Sandbox.
	// +optional
	Status SandboxStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxList is a list of Sandboxes.
type SandboxList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the Sandboxes.
	Items []Sandbox `json:"items"`
}

// SandboxSpec defines a Sandbox's pod, and whom it is for.
type SandboxSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the Sandbox's namespace, that it belongs to. It counts towards the runtime's
	// maxConcurrent, and only the runtime's pods may connect to it.
	// +optional
	AgentRuntimeRef *AgentRuntimeReference `json:"agentRuntimeRef,omitempty"`
	// sandbox is the sandbox's name in the runtime's ToolRegistry. It is empty for a claim without a handle.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// poolName names the SandboxPool that it was created for; empty if it was created for a claim.
	// +optional
	PoolName string `json:"poolName,omitempty"`
	// classRef names the class that it was built from.
	// +optional
	// +k8s:opaqueType
	ClassRef ClassReference `json:"classRef,omitzero"`
	// class is a copy of the class, made when the Sandbox was created. A later change of the class does not change the Sandbox.
	// +k8s:opaqueType
	Class SandboxClassSpec `json:"class"`
	// toolsImage is the init container's image: the server's --tools-image at the time the Sandbox was created. It is empty if the
	// class does not need it.
	// +optional
	ToolsImage string `json:"toolsImage,omitempty"`
	// workspace is the directory that it mounts; unset if the class has no filesystem.workspace.
	// +optional
	Workspace *SandboxWorkspace `json:"workspace,omitempty"`
	// egress holds the Sandbox's Connections. It is unset if there are none.
	// +optional
	// +k8s:opaqueType
	Egress *SandboxEgress `json:"egress,omitempty"`
	// claimRef names the claim that the Sandbox is bound to, and is unset while the Sandbox is free. Unless the class
	// has reuse, it is set once and never changed or cleared, so a used sandbox never goes to another claim.
	// +optional
	// +k8s:optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
	// reuses is how many earlier claims have used the Sandbox, in any of its pods. It grows by one in the write that
	// clears claimRef.
	// +optional
	Reuses int32 `json:"reuses,omitempty"`
	// group is set if the Sandbox is a member of a group.
	// +optional
	// +k8s:opaqueType
	Group *GroupMembership `json:"group,omitempty"`
	// agentRef names the Agent whose session the Sandbox runs. It is set instead of agentRuntimeRef, sandbox and classRef. Such a
	// Sandbox has no Service, accepts no connections, and runs its pod only once.
	// +optional
	AgentRef *AgentReference `json:"agentRef,omitempty"`
	// agent describes what the container runs. It is set together with agentRef.
	// +optional
	// +k8s:opaqueType
	Agent *SandboxAgent `json:"agent,omitempty"`
	// enrolment is set if the Sandbox runs an enrolment. Such a Sandbox has no AgentRuntime and no Service, accepts connections
	// only from the server, and runs its pod only once.
	// +optional
	// +k8s:opaqueType
	Enrolment *SandboxEnrolment `json:"enrolment,omitempty"`
	// operatingMode is Running or Suspended. Unset means Running. A suspended Sandbox has no pod, but keeps its files and its
	// Service.
	// +optional
	// +k8s:optional
	OperatingMode OperatingMode `json:"operatingMode,omitempty"`
	// shutdownTime is when the Sandbox's agent session or enrolment expires. If the server is down at that time, the kubelet stops
	// the pod a minute later.
	// +optional
	// +k8s:opaqueType
	ShutdownTime *metav1.Time `json:"shutdownTime,omitempty"`
	// terminationGracePeriodSeconds is how long the pod has to shut down when the Sandbox is suspended. Defaults to 10.
	// +optional
	TerminationGracePeriodSeconds *int64 `json:"terminationGracePeriodSeconds,omitempty"`
}

// ClaimReference names the claim that a Sandbox is bound to, in the Sandbox's own namespace.
type ClaimReference struct {
	// kind is SandboxClaim or AgentSession.
	Kind string `json:"kind"`
	// name is the claim's name.
	Name string `json:"name"`
	// uid distinguishes the claim from a later one of the same name.
	UID types.UID `json:"uid"`
	// hasHosts is true if the claim had a list of hosts when it was bound. The pod then reaches no host until
	// status.hosts is set.
	// +optional
	HasHosts bool `json:"hasHosts,omitempty"`
}

// SandboxPhase is the phase of a Sandbox.
// +k8s:enum
type SandboxPhase string

const (
	// SandboxPending means that the pod is not ready. The Ready condition says why.
	SandboxPending SandboxPhase = "Pending"
	// SandboxReady means that the pod is ready and the Service routes to it.
	SandboxReady SandboxPhase = "Ready"
	// SandboxFailed is terminal: the Ready condition says why.
	SandboxFailed SandboxPhase = "Failed"
	// SandboxSuspended means that the pod has been deleted because operatingMode is Suspended.
	SandboxSuspended SandboxPhase = "Suspended"
	// SandboxFinished means that the pod of an agent or an enrolment has ended or was lost, and is not replaced.
	SandboxFinished SandboxPhase = "Finished"
)

// SandboxStatus is the observed state of a Sandbox.
type SandboxStatus struct {
	// phase is Pending, Ready, Suspended, Finished or Failed.
	// +optional
	// +k8s:optional
	Phase SandboxPhase `json:"phase,omitempty"`
	// addresses maps the name of each port of the class to a host:port. The addresses stay the same when the pod is replaced.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// podName is the name of the current pod. A replacement pod has a different name.
	// +optional
	PodName string `json:"podName,omitempty"`
	// podUID is the UID of an agent's pod. It is recorded before the pod can be scheduled, so the agent cannot have run while it is
	// unset.
	// +optional
	PodUID types.UID `json:"podUID,omitempty"`
	// startedAt is when an enrolment's browser started.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// exit describes how the pod of an agent or an enrolment ended.
	// +optional
	// +k8s:opaqueType
	Exit *SandboxExit `json:"exit,omitempty"`
	// nodeName is the node that its pod runs on.
	// +optional
	NodeName string `json:"nodeName,omitempty"`
	// podIPs are the pod's addresses, by which the egress proxy identifies it. They are unset if the Sandbox has no Connections.
	// +optional
	// +listType=atomic
	PodIPs []string `json:"podIPs,omitempty"`
	// egressAddress is the address at which its pod expects the egress proxy; unset if it has no Connections.
	// +optional
	EgressAddress string `json:"egressAddress,omitempty"`
	// hosts is the claim's list of hosts, as the egress proxy gets it. It is confirmed again for each new pod.
	// +optional
	// +k8s:opaqueType
	Hosts *HostsStatus `json:"hosts,omitempty"`
	// readyAt is when it was first Ready; unset if it never was. A reuse resets it.
	// +optional
	// +k8s:opaqueType
	ReadyAt *metav1.MicroTime `json:"readyAt,omitempty"`
	// restarts is how many times the current pod's container has been restarted. It is unset until that pod has been ready.
	// +optional
	Restarts *int32 `json:"restarts,omitempty"`
	// restored is the container into which the claim's snapshot was last restored; unset until the current pod has had it.
	// +optional
	// +k8s:opaqueType
	Restored *RestoredContainer `json:"restored,omitempty"`
	// freedAt is when its previous claim ended, or its image was last changed; unset if neither has happened.
	// +optional
	// +k8s:opaqueType
	FreedAt *metav1.MicroTime `json:"freedAt,omitempty"`
	// use describes the last container that the server has allowed to serve. It is set only with reuse or in a group.
	// +optional
	// +k8s:opaqueType
	Use *SandboxUse `json:"use,omitempty"`
	// lastDisruption is the most recent loss of its processes or files since it was bound to its claim.
	// +optional
	// +k8s:opaqueType
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// conditions include Ready, EgressResolved, IsolationWeakened and InsecureEgressTestHosts, which are copied to the claim, and
	// PodUnconfirmed, ReuseUnavailable and ImageChangeUnavailable, which are not.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// SandboxUse describes one container of a pod that can be reused, or that is in a group.
type SandboxUse struct {
	// number is the Sandbox's spec.reuses at the time. If it is lower now, the container is an earlier claim's.
	Number int32 `json:"number"`
	// firstNumber is the number of its pod's first use. It is zero unless that pod has replaced a used one.
	// +optional
	FirstNumber int32 `json:"firstNumber,omitempty"`
	// podUID is the UID of its pod.
	PodUID types.UID `json:"podUID"`
	// containerID is the ID that the kubelet reports for it.
	ContainerID string `json:"containerID"`
	// image is the Sandbox's spec.class.image at the time. It is empty if the pod cannot take another image.
	// +optional
	Image string `json:"image,omitempty"`
	// imageID is the ID of that image, or else of the one with which the pod started.
	ImageID string `json:"imageID"`
	// memoryRequest is its memory request in bytes. The server lowers that by one to have the container replaced.
	MemoryRequest int64 `json:"memoryRequest"`
	// cpuRequest is its CPU request in millicores. The server lowers that by one with each change of the image.
	// +optional
	CPURequest int64 `json:"cpuRequest,omitempty"`
	// memoryLimit is the memory limit of its pod's first container, in bytes. A pod whose limits change is not reused.
	// +optional
	MemoryLimit int64 `json:"memoryLimit,omitempty"`
	// cpuLimit is the CPU limit of its pod's first container, in millicores.
	// +optional
	CPULimit int64 `json:"cpuLimit,omitempty"`
	// keyID names the server's key from which the secret ID of the use is derived.
	KeyID string `json:"keyID"`
	// original describes the new pod's volumes and files in /etc, in a format that only its tool server reads. It is
	// empty if the pod cannot be cleaned.
	// +optional
	Original string `json:"original,omitempty"`
}

// RestoredContainer identifies one run of a sandbox's container.
type RestoredContainer struct {
	// podUID is the UID of its pod.
	PodUID types.UID `json:"podUID"`
	// restarts is how many times it had been restarted.
	Restarts int32 `json:"restarts"`
}

// OperatingMode determines whether a Sandbox has a pod.
// +k8s:enum
type OperatingMode string

const (
	// OperatingRunning means that the Sandbox should have a pod.
	OperatingRunning OperatingMode = "Running"
	// OperatingSuspended means that the Sandbox should have no pod.
	OperatingSuspended OperatingMode = "Suspended"
)

// SandboxAgent describes what an agent's container runs, and how it receives its session.
type SandboxAgent struct {
	// command is copied from the Agent.
	// +optional
	// +listType=atomic
	Command []string `json:"command,omitempty"`
	// delivery is Secrets or Bootstrap.
	Delivery Delivery `json:"delivery"`
	// wrapped is true if the command is started by `sandbox-tools run`.
	// +optional
	Wrapped bool `json:"wrapped,omitempty"`
	// attested is true if the pod gets its token from an attestation service.
	// +optional
	Attested bool `json:"attested,omitempty"`
	// env are the names of the variables in the session's input Secret.
	// +optional
	// +listType=atomic
	Env []string `json:"env,omitempty"`
	// serviceNames are the hosts in the pod's hosts file. Each names a Service.
	// +optional
	// +listType=atomic
	ServiceNames []string `json:"serviceNames,omitempty"`
}

// Delivery is how a pod receives its session.
type Delivery string

const (
	// DeliverySecrets passes the session in two mounted Secrets.
	DeliverySecrets Delivery = "Secrets"
	// DeliveryBootstrap has the pod fetch the session from the server.
	DeliveryBootstrap Delivery = "Bootstrap"
)

// SandboxExit describes how the pod of an agent or an enrolment ended.
type SandboxExit struct {
	// code is the agent's exit code; unset if the pod was lost.
	// +optional
	Code *int32 `json:"code,omitempty"`
	// reason is Exited or Disrupted.
	Reason string `json:"reason"`
	// message is a human-readable explanation.
	Message string `json:"message"`
	// startedAt is when the agent's container started, if that is known.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// at is when the pod ended, or was found to be lost.
	// +k8s:opaqueType
	At metav1.Time `json:"at"`
}
