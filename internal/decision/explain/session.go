package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// SessionFacts are what is known about an AgentSession. Whatever does not exist, or could not be read, is nil.
type SessionFacts struct {
	Session *v1alpha1.AgentSession
	Sandbox *v1alpha1.Sandbox
	Events  []corev1.Event // of the Sandbox's pod
	Now     time.Time
}

const (
	onlyLater   = " Changes apply only to new sessions."
	revocations = "kubectl get agentrevocations"
)

// sessionRemedies say what to do, by the reason of a session's Ready condition.
var sessionRemedies = map[string]string{
	v1alpha1.ReasonAccepted:        remedies[""],
	v1alpha1.ReasonWaitingForAgent: "Create {agent} now, or the session fails.",
	v1alpha1.ReasonWaitingForTier:  "Create the TrustTier that {agent} names now, or the session fails.",
	v1alpha1.ReasonQuotaExceeded:   "Wait, delete a session that is running or suspended, or raise spec.maxConcurrentSessions of {agent}.",
	v1alpha1.ReasonSuspendRequested: `To resume it: kubectl patch ags {session} -p '{"spec":{"suspend":false}}'` +
		"\nIf a revocation is named above, that must be deleted first.",
	v1alpha1.ReasonBlocked: "It continues when the revocation is deleted: see " + revocations,
	v1alpha1.ReasonAssertionPending: "Create the Secret that spec.userAssertionRef names, or let the server read it. " +
		"The session then continues automatically.",
	v1alpha1.ReasonInputPending: "Create the ConfigMap that spec.input.configMapRef names, or let the server read it. " +
		"The session then continues automatically.",
	v1alpha1.ReasonWaitingForSnapshot: "Suspend the session that spec.fork names, or wait until it has ended.",
	v1alpha1.ReasonTokenPending:       "Fix the cause that is named above. The server retries automatically.",
	v1alpha1.ReasonBootstrapping:      "If this persists, the agent is not requesting its session, or cannot reach the server: kubectl sandbox logs {session}",
	v1alpha1.ReasonAttestationGated: "If this persists, the pod is not presenting its attestation evidence, or cannot reach the attestation service: " +
		"kubectl sandbox logs {session}",
	v1alpha1.ReasonIdle: "It resumes on activity. To report activity: echo {} | kubectl create -f - --raw {path}/activity",
	v1alpha1.ReasonBeingForked: "Wait: it resumes when the fork has copied its files. " +
		"If this persists, see what the fork waits for, or delete the fork.",
	v1alpha1.ReasonResuming: "Wait: its new pod is starting.",

	v1alpha1.ReasonCreating:           remedies[v1alpha1.ReasonCreating],
	v1alpha1.ReasonPodNotReady:        remedies[v1alpha1.ReasonCreating],
	v1alpha1.ReasonClearingPrevious:   remedies[v1alpha1.ReasonClearingPrevious],
	v1alpha1.ReasonNameTaken:          remedies[v1alpha1.ReasonNameTaken],
	v1alpha1.ReasonVolumeNotWritable:  remedies[v1alpha1.ReasonVolumeNotWritable],
	v1alpha1.ReasonVolumeFull:         remedies[v1alpha1.ReasonVolumeFull],
	v1alpha1.ReasonWaitingForStorage:  "See what the volume waits for: kubectl describe {volume}",
	v1alpha1.ReasonNoWorkspaceStorage: "Give the namespace a workspace volume as described above, or remove filesystem.workspace from {agent}.",
	v1alpha1.ReasonServiceNotFound:    "Create the Service that is named above, or correct its URL in {agent}." + onlyLater,
	v1alpha1.ReasonPodRefused:         "Change the quota or the policy that is named above, and the pod is retried automatically.",
	v1alpha1.ReasonUnschedulable:      "Add a node that fits, or change the resources of {agent}, or the nodeSelector or tolerations of its tier." + onlyLater,
	v1alpha1.ReasonImagePullBackOff:   "Check that the nodes can pull the image. If its name is wrong, correct it in {agent}." + onlyLater,
	v1alpha1.ReasonErrImageNeverPull:  "Load the image on the nodes, or change the imagePullPolicy of {agent}.",

	v1alpha1.ReasonFinished:                    "Its logs are kept for ten minutes after it ends: kubectl sandbox logs {session}",
	v1alpha1.ReasonDisrupted:                   "The server does not repeat a run, because the agent may have done part of its work.",
	v1alpha1.ReasonExpired:                     "If it needs more time, raise spec.ttl, and the maxSessionTTL of {agent} and of its tier.",
	v1alpha1.ReasonRevoked:                     "The revocation also ends later sessions that it matches, until it is deleted: see " + revocations,
	v1alpha1.ReasonAgentNotFound:               "Create {agent}, or correct spec.agentRef.",
	v1alpha1.ReasonTierNotFound:                "Create the TrustTier, or correct spec.trustTierRef of {agent}.",
	v1alpha1.ReasonSovereigntyViolation:        "Change {agent} or its tier to fit the policy: kubectl get sovereigntypolicy default -o yaml",
	v1alpha1.ReasonScopeEscalation:             "Drop the scope from spec.scopes, or add it to {agent}. Its tier must allow it too.",
	v1alpha1.ReasonPrincipalUnverified:         "Put a current ID token of the user into the Secret. The cluster's API server must trust its issuer.",
	v1alpha1.ReasonInputInvalid:                "Put at most 64 KiB of text into the ConfigMap.",
	v1alpha1.ReasonTaskTooLargeForClaim:        "Shorten the task to 4 KiB, or use an Agent whose tier has the mode Direct.",
	v1alpha1.ReasonTemplateNotBootstrapCapable: "Set spec.bootstrap of {agent} to Wrapper or Image.",
	v1alpha1.ReasonRestored:                    "This is expected after a backup is restored. To run the session again, create a copy under another name.",
	v1alpha1.ReasonForkMismatch:                "Fork a session that has a workspace, and the same Agent, user and scopes.",
	v1alpha1.ReasonAttestationFailed:           "Check that the server has --attest-url and --broker-url, and that the attestation service trusts the tier's nodes.",
}

// Session explains an AgentSession.
func Session(f SessionFacts) Explanation {
	ready := v1alpha1.ReadyCondition(f.Session.Status.Conditions)
	if f.Session.DeletionTimestamp != nil {
		return Explanation{Summary: terminating(f.Session), Details: f.details(), Advice: "Wait until its pod has terminated and its usage has been reported."}
	}
	return Explanation{Summary: fmt.Sprintf("%s (%s): %s", f.Session.Status.Phase, ready.Reason, ready.Message), Details: f.details(), Advice: f.advice(ready.Reason)}
}

func (f SessionFacts) details() (out []Detail) {
	add := func(topic, format string, args ...any) {
		out = append(out, Detail{topic, fmt.Sprintf(format, args...)})
	}
	status := &f.Session.Status
	add("For", "Agent %s, user %s", f.Session.AgentName(), cmp.Or(f.Session.User(), "<not verified>"))
	if run := status.Run; run != nil {
		add("Tier", "%s, in mode %s", run.TrustTier, run.Mode)
		add("Image", "%s", run.Class.Image)
		add("Scopes", "%s", cmp.Or(strings.Join(run.Scopes, ", "), "<none>"))
	}
	if s := f.Sandbox; s != nil && !s.Suspends() {
		add("Pod", "%s, on node %s", s.Status.PodName, cmp.Or(s.Status.NodeName, "<none>"))
	}
	if o := status.Outcome; o != nil {
		add("Outcome", "%s (%s), %s ago", o.Result, o.Reason, duration.HumanDuration(f.Now.Sub(o.FinishedAt.Time)))
		if o.UsageReport != "" {
			add("Usage", "%s", o.UsageReport)
		}
	} else if status.ExpiresAt != nil {
		add("Expires", "in %s", duration.HumanDuration(max(0, status.ExpiresAt.Sub(f.Now))))
	}
	for _, c := range status.Conditions {
		if c.Type == v1alpha1.ConditionTokenReady {
			add("Token", "%s: %s", c.Reason, c.Message)
		} else if (c.Type == v1alpha1.ConditionTTLClamped || c.Type == v1alpha1.ConditionSovereigntyViolation) && c.Status == metav1.ConditionTrue {
			add("Warning", "%s: %s", c.Type, c.Message)
		}
	}
	return append(out, warnings(status.Conditions, f.Events, f.Now)...)
}

func (f SessionFacts) advice(reason string) string {
	s := f.Session
	if s.Status.Phase == v1alpha1.SessionRunning || s.Ended() && s.Status.Outcome.Result == v1alpha1.ResultSucceeded {
		return ""
	}
	advice := cmp.Or(sessionRemedies[reason], "Fix the cause that is named above.")
	if s.Ended() {
		advice += "\nTo try again, create another session."
		if f.Sandbox != nil && f.Sandbox.Spec.Workspace != nil && s.Status.ReadyAt != nil {
			advice += " To continue from its files, set spec.fork.sessionName to " + s.Name + "."
		}
	}
	in := " -n " + s.Namespace
	return strings.NewReplacer("{session}", s.Name+in, "{agent}", "Agent "+s.AgentName(), "{volume}", "pvc "+workspacerules.VolumeName(s.Namespace)+in,
		"{path}", fmt.Sprintf("/apis/%s/namespaces/%s/agentsessions/%s", v1alpha1.SchemeGroupVersion, s.Namespace, s.Name)).Replace(advice)
}

// SessionEgress lists what the pod of an admitted session may reach.
func SessionEgress(session *v1alpha1.AgentSession) string {
	return listDestinations(append(destinations(&session.Status.Run.Class, session.Namespace), "the server's pod endpoint"))
}
