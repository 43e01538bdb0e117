package podendpoint

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// refusal is an error that is sent to the pod as it is.
type refusal struct {
	code int
	text string
}

func (a refusal) Error() string { return a.text }

var (
	errNoSession = refusal{http.StatusServiceUnavailable, "the pod has no session yet: ask again"}
	errNoAgent   = refusal{http.StatusForbidden, "this call is for the pods of AgentSessions"}
	errOtherPod  = refusal{http.StatusConflict, "already_bootstrapped: the session belongs to another pod"}
	errEnded     = refusal{http.StatusGone, "the session has ended, and this pod ends too"}
)

// forSandbox answers what serve gives, or 204 if that is nil.
func forSandbox(serve func(*http.Request, caller) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		out, err := serve(r, callerOf(r))
		switch known, isKnown := errors.AsType[refusal](err); {
		case isKnown:
			http.Error(w, known.text, known.code)
		case apierrors.IsNotFound(err), apierrors.ReasonForError(err) == v1alpha1.StatusReasonSessionEnded:
			http.Error(w, errEnded.text, errEnded.code)
		case apierrors.IsInvalid(err):
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		case err != nil:
			klog.FromContext(r.Context()).V(2).Info("A sandbox's call failed", "path", r.URL.Path, "err", err)
			http.Error(w, "the server cannot answer now: ask again", http.StatusServiceUnavailable)
		case out == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			writeJSON(w, out)
		}
	}
}

// sessionOf follows a pod to its Sandbox, and that to its session, by live reads. Only the pod that the Sandbox has recorded gets there.
func (e *Endpoint) sessionOf(ctx context.Context, pod caller) (*v1alpha1.AgentSession, *v1alpha1.Sandbox, error) {
	if pod.sandbox == "" {
		return nil, nil, errNoAgent
	}
	box, err := e.Own.SandboxV1alpha1().Sandboxes(pod.namespace).Get(ctx, pod.sandbox, metav1.GetOptions{})
	switch {
	case err != nil:
		return nil, nil, err
	case box.Spec.Agent == nil:
		return nil, nil, errNoAgent
	case box.DeletionTimestamp != nil:
		return nil, nil, errEnded
	case box.Status.PodUID == "" && box.Status.PodName == pod.name: // a webhook has removed its scheduling gate
		return nil, nil, errNoSession
	case box.Status.PodUID != pod.uid:
		return nil, nil, errOtherPod
	case box.Spec.ClaimRef == nil:
		return nil, nil, errNoSession
	}
	s, err := e.Own.SandboxV1alpha1().AgentSessions(pod.namespace).Get(ctx, box.Spec.ClaimRef.Name, metav1.GetOptions{})
	switch {
	case err != nil:
		return nil, nil, err
	case !box.IsFor(s), s.Ended():
		return nil, nil, errEnded
	case box.Suspends(): // after 410 the agent would exit, which would count as the end of its run
		return nil, nil, errNoSession
	case s.Status.SandboxName == "" && agentsession.InClaimMode(s):
		return nil, nil, errNoSession
	case s.Status.SandboxName != "" && s.Status.SandboxName != box.Name:
		return nil, nil, errOtherPod
	}
	return s, box, nil
}

func (e *Endpoint) result(r *http.Request, pod caller) (any, error) {
	s, _, err := e.sessionOf(r.Context(), pod)
	if err != nil {
		return nil, err
	}
	var body v1alpha1.AgentSessionResult
	if err := json.NewDecoder(r.Body).Decode(&body.Spec); err != nil {
		return nil, refusal{http.StatusBadRequest, `send JSON such as {"result": "Succeeded", "message": "done"}: ` + err.Error()}
	}
	_, err = e.Own.SandboxV1alpha1().AgentSessions(s.Namespace).Result(r.Context(), s.Name, &body, metav1.CreateOptions{})
	return nil, err
}

func (e *Endpoint) activity(r *http.Request, pod caller) (any, error) {
	s, _, err := e.sessionOf(r.Context(), pod)
	if err != nil {
		return nil, err
	}
	return nil, e.recordActivity(r.Context(), s)
}

func (e *Endpoint) recordActivity(ctx context.Context, s *v1alpha1.AgentSession) error {
	if !agentsession.ActivityIsWritten(s, e.Clock.Now()) {
		return nil
	}
	_, err := e.Own.SandboxV1alpha1().AgentSessions(s.Namespace).Activity(ctx, s.Name, &v1alpha1.AgentSessionActivity{}, metav1.CreateOptions{})
	return err
}

// active says whether a token still counts. A gateway asks at each call, so that is activity too.
func (e *Endpoint) active(ctx context.Context, of agentapi.Grant) (bool, error) {
	s, err := e.Own.SandboxV1alpha1().AgentSessions(of.Namespace).Get(ctx, of.Session, metav1.GetOptions{})
	if err != nil {
		return false, client.IgnoreNotFound(err)
	}
	revocations, err := e.Revocations(ctx)
	if err != nil || string(s.UID) != of.UID || !agentsession.Active(s, revocations, e.Clock.Now()) {
		return false, err
	}
	if err := e.recordActivity(ctx, s); err != nil {
		klog.FromContext(ctx).V(2).Info("The activity of a session was not recorded", "agentSession", klog.KObj(s), "err", err)
	}
	return true, nil
}
