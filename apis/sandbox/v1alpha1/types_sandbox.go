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
// PersistentVolumeClaim is bound to a PersistentVolume. The server alone creates Sandboxes and writes their spec and status.
// When somebody deletes a Sandbox, its pod ends, and its claim gets a new Sandbox with another address.
type Sandbox struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The NetworkPolicy and the Service have the Sandbox's name.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what is built, and for whom. It is immutable, except that claimRef is set once, and for the fields that say when its pod ends.
	Spec SandboxSpec `json:"spec"`
	// status is what the server reports.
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

// SandboxSpec says what is built, and for whom.
type SandboxSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the Sandbox's namespace, that it belongs to. It counts towards the runtime's
	// maxConcurrent, and only the runtime's pods may connect to it.
	// +optional
	AgentRuntimeRef *AgentRuntimeReference `json:"agentRuntimeRef,omitempty"`
	// sandbox is its name in the runtime's ToolRegistry; empty for a claim without a handle.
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
	// toolsImage is the image of the init container, as the server's --tools-image was when the Sandbox was created; empty if the class needs
	// none.
	// +optional
	ToolsImage string `json:"toolsImage,omitempty"`
	// workspace is the directory that it mounts; unset if the class has no filesystem.workspace.
	// +optional
	Workspace *SandboxWorkspace `json:"workspace,omitempty"`
	// egress has its Connections; unset if it has none.
	// +optional
	// +k8s:opaqueType
	Egress *SandboxEgress `json:"egress,omitempty"`
	// claimRef names the claim that the Sandbox is bound to; unset while it is free. It is set once, and never changed or cleared: no other
	// claim gets a used sandbox.
	// +optional
	// +k8s:optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
	// agentRef names the Agent whose session it runs, in place of agentRuntimeRef, sandbox and classRef. Such a Sandbox has no Service, nobody may connect
	// to it, and its pod runs once.
	// +optional
	AgentRef *AgentReference `json:"agentRef,omitempty"`
	// agent is what its container starts; set with agentRef.
	// +optional
	// +k8s:opaqueType
	Agent *SandboxAgent `json:"agent,omitempty"`
	// enrolment is set if a person signs in to its Connection in it. Such a Sandbox has no AgentRuntime and no Service, the server alone may connect to
	// it, and its pod runs once.
	// +optional
	// +k8s:opaqueType
	Enrolment *SandboxEnrolment `json:"enrolment,omitempty"`
	// operatingMode is Running (also if it is unset) or Suspended: then it has no pod, and keeps its files and its Service.
	// +optional
	// +k8s:optional
	OperatingMode OperatingMode `json:"operatingMode,omitempty"`
	// shutdownTime is when its session or its enrolment expires. If no server runs then, the kubelet ends the pod a minute later.
	// +optional
	// +k8s:opaqueType
	ShutdownTime *metav1.Time `json:"shutdownTime,omitempty"`
	// terminationGracePeriodSeconds is how long its pod gets to end when it is suspended; unset means 10.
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
}

// SandboxPhase is the phase of a Sandbox.
// +k8s:enum
type SandboxPhase string

const (
	// SandboxPending means that its pod is not ready; the Ready condition says why.
	SandboxPending SandboxPhase = "Pending"
	// SandboxReady means that its pod is ready and its Service leads to it.
	SandboxReady SandboxPhase = "Ready"
	// SandboxFailed is terminal: the Ready condition says why.
	SandboxFailed SandboxPhase = "Failed"
	// SandboxSuspended means that its pod has gone because of its operatingMode.
	SandboxSuspended SandboxPhase = "Suspended"
	// SandboxFinished means that the pod of an agent or an enrolment has ended or was lost, and is not replaced.
	SandboxFinished SandboxPhase = "Finished"
)

// SandboxStatus is what the server reports of a Sandbox.
type SandboxStatus struct {
	// phase is Pending, Ready, Suspended, Finished or Failed.
	// +optional
	// +k8s:optional
	Phase SandboxPhase `json:"phase,omitempty"`
	// addresses has a host:port for each port of the class, by the port's name. It stays the same when the pod is replaced.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// podName is the name of its pod. A pod that replaces another has another name.
	// +optional
	PodName string `json:"podName,omitempty"`
	// podUID is set before the pod of an agent may be scheduled. From then on, the agent may have run.
	// +optional
	PodUID types.UID `json:"podUID,omitempty"`
	// startedAt is when the browser of an enrolment began.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// exit says how the pod of an agent or an enrolment ended.
	// +optional
	// +k8s:opaqueType
	Exit *SandboxExit `json:"exit,omitempty"`
	// nodeName is the node that its pod runs on.
	// +optional
	NodeName string `json:"nodeName,omitempty"`
	// podIPs are the addresses by which its egress proxy knows it; unset if it has no Connections.
	// +optional
	// +listType=atomic
	PodIPs []string `json:"podIPs,omitempty"`
	// egressAddress is the address at which its pod expects the egress proxy; unset if it has no Connections.
	// +optional
	EgressAddress string `json:"egressAddress,omitempty"`
	// readyAt is when it was first Ready; unset if it never was.
	// +optional
	// +k8s:opaqueType
	ReadyAt *metav1.MicroTime `json:"readyAt,omitempty"`
	// restarts is how often the container of its current pod has been restarted; unset until that pod was ready.
	// +optional
	Restarts *int32 `json:"restarts,omitempty"`
	// lastDisruption is the most recent loss of its processes or files since it was bound to its claim.
	// +optional
	// +k8s:opaqueType
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// conditions are Ready, EgressResolved, IsolationWeakened and InsecureEgressTestHosts. The claim has copies of them, but not of PodUnconfirmed.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// OperatingMode says whether a Sandbox has a pod.
// +k8s:enum
type OperatingMode string

const (
	// OperatingRunning means that it has.
	OperatingRunning OperatingMode = "Running"
	// OperatingSuspended means that it has not.
	OperatingSuspended OperatingMode = "Suspended"
)

// SandboxAgent says what the container of an agent starts, and how the session gets there.
type SandboxAgent struct {
	// command is the Agent's.
	// +optional
	// +listType=atomic
	Command []string `json:"command,omitempty"`
	// delivery is Secrets or Bootstrap.
	Delivery Delivery `json:"delivery"`
	// wrapped says that sandbox-tools run starts the command.
	// +optional
	Wrapped bool `json:"wrapped,omitempty"`
	// attested says that the pod gets its token from an attestation service.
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

// Delivery says how a session gets into its pod.
type Delivery string

const (
	// DeliverySecrets mounts two Secrets.
	DeliverySecrets Delivery = "Secrets"
	// DeliveryBootstrap has the pod ask the pod endpoint.
	DeliveryBootstrap Delivery = "Bootstrap"
)

// SandboxExit says how a pod that runs once has ended.
type SandboxExit struct {
	// code is the agent's exit code; unset if the pod was lost.
	// +optional
	Code *int32 `json:"code,omitempty"`
	// reason is Exited or Disrupted.
	Reason string `json:"reason"`
	// message is for people.
	Message string `json:"message"`
	// startedAt is when the agent's container began, if that is known.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// at is when it ended, or was found to be lost.
	// +k8s:opaqueType
	At metav1.Time `json:"at"`
}
