package podendpoint

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
)

var (
	errNoEnrolment    = refusal{http.StatusForbidden, "this call is for the pod of an enrolment"}
	errNoSuchSession  = refusal{http.StatusForbidden, "this call is for the init container of a sandbox that starts with this Connection's session"}
	errNotRecorded    = refusal{http.StatusServiceUnavailable, "the status of the pod's Sandbox does not show yet that it is starting: ask again"}
	errEnrolmentEnded = refusal{http.StatusGone, "the enrolment has ended: enrol again"}
	errStoredBefore   = refusal{http.StatusConflict, "this enrolment has stored its session already: enrol again to store another"}
)

// sandboxOf reads the Sandbox whose present pod the caller is; nil if there is none.
func (e *Endpoint) sandboxOf(ctx context.Context, pod caller) (*v1alpha1.Sandbox, error) {
	if pod.sandbox == "" {
		return nil, nil
	}
	box, err := e.Own.SandboxV1alpha1().Sandboxes(pod.namespace).Get(ctx, pod.sandbox, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && box.Status.PodName != pod.name {
		return nil, nil
	}
	return box, err
}

// enrolmentOf follows a pod to its Sandbox, and that to an enrolment that has not ended, by live reads.
func (e *Endpoint) enrolmentOf(ctx context.Context, pod caller) (*v1alpha1.Sandbox, *v1alpha1.SandboxClaim, error) {
	box, err := e.sandboxOf(ctx, pod)
	switch {
	case err != nil:
		return nil, nil, err
	case box == nil || box.Spec.Enrolment == nil || box.Status.PodUID != "" && box.Status.PodUID != pod.uid:
		return nil, nil, errNoEnrolment
	case box.Status.Exit != nil:
		return nil, nil, errEnrolmentEnded
	case box.Status.PodUID == "":
		return nil, nil, errNotRecorded
	}
	claim, err := e.Own.SandboxV1alpha1().SandboxClaims(pod.namespace).Get(ctx, box.Spec.ClaimRef.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && (!box.IsFor(claim) || !lifecycle.Live(claim.Status.Phase, claim.DeletionTimestamp != nil) ||
		!e.Clock.Now().Before(acquirerules.EnrolmentDeadline(claim))) {
		err = errEnrolmentEnded
	}
	return box, claim, err
}

// view gives the init container the certificate of its view. Once the browser runs, whoever has its token gets none.
func (e *Endpoint) view(r *http.Request, pod caller) (any, error) {
	box, _, err := e.enrolmentOf(r.Context(), pod)
	if err != nil {
		return nil, err
	}
	if box.Status.StartedAt != nil {
		return nil, refusal{http.StatusConflict, "the browser is already running"}
	}
	certificate := e.Keys().Oldest().ViewCertificate(string(box.UID))
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	return browsersession.View{
		Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}),
		Key:         pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	}, err
}

// store seals the session of an enrolment. Whose it is follows from the claim alone.
func (e *Endpoint) store(r *http.Request, pod caller) (any, error) {
	box, claim, err := e.enrolmentOf(r.Context(), pod)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(r.Body)
	var state browsersession.State
	switch now := e.Clock.Now(); {
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, refusal{http.StatusRequestEntityTooLarge, "the site keeps more than 512 KiB in cookies and local storage, and no more can be stored"}
	case err != nil || json.Unmarshal(text, &state) != nil: // the decoder's error could quote a cookie
		return nil, refusal{http.StatusBadRequest, `send JSON such as {"cookies": […], "origins": […]}`}
	case state.Empty(), !state.ExpiresAt().IsZero() && !now.Before(state.ExpiresAt()):
		return nil, refusal{http.StatusUnprocessableEntity, "the site has stored no cookies or local storage that could keep a browser signed in: sign in first"}
	}
	return nil, e.write(r.Context(), e.sealed(box, claim, &state, text))
}

func (e *Endpoint) sealed(box *v1alpha1.Sandbox, claim *v1alpha1.SandboxClaim, state *browsersession.State, text []byte) *v1alpha1.ConnectionSession {
	c, subject, seal := &box.Spec.Egress.Connections[0], claim.Spec.Enrolment.Subject, e.Keys().Newest()
	out := &v1alpha1.ConnectionSession{
		ObjectMeta: metav1.ObjectMeta{Namespace: box.Namespace, Name: connections.SessionName(c.Name, c.UID, subject), OwnerReferences: []metav1.OwnerReference{
			{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "Connection", Name: c.Name, UID: c.UID},
		}},
		Spec: v1alpha1.ConnectionSessionSpec{
			Connection: c.Name, ConnectionUID: c.UID, Subject: subject, StoredBy: claim.Spec.RequestedBy.Subject, ClaimUID: claim.UID, StoredAt: metav1.Time{Time: e.Clock.Now()},
			KeyID: seal.ID(), Sealed: seal.Encrypt(text, keys.Owner{Namespace: box.Namespace, ConnectionUID: string(c.UID), Subject: subject}),
		},
	}
	if at := state.ExpiresAt(); !at.IsZero() {
		out.Spec.ExpiresAt = &metav1.Time{Time: at}
	}
	return out
}

// write replaces the session of an earlier enrolment, and never one of the same. Both writes are conditional, so of two that race, one is asked to try again.
func (e *Endpoint) write(ctx context.Context, next *v1alpha1.ConnectionSession) error {
	sessions := e.Own.SandboxV1alpha1().ConnectionSessions(next.Namespace)
	stored, err := sessions.Get(ctx, next.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = sessions.Create(ctx, next, metav1.CreateOptions{})
	case err != nil:
	case stored.Spec.ClaimUID == next.Spec.ClaimUID:
		return errStoredBefore
	default:
		stored.Spec = next.Spec
		_, err = sessions.Update(ctx, stored, metav1.UpdateOptions{})
	}
	switch {
	case err == nil:
		klog.FromContext(ctx).Info("Stored a browser session", "connectionSession", klog.KObj(next), "by", next.Spec.StoredBy)
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err): // by the limit of the namespace, or by admission
		return refusal{http.StatusForbidden, err.Error()}
	case apierrors.IsNotFound(err):
		return refusal{http.StatusServiceUnavailable, "the earlier session was just deleted: ask again"}
	}
	return err
}

// fetch opens the session with which a sandbox starts. That may be newer than its spec says, if its pod was replaced.
func (e *Endpoint) fetch(r *http.Request, pod caller) (any, error) {
	box, err := e.sandboxOf(r.Context(), pod)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("connection")
	var fetched []v1alpha1.BoundSession
	if box != nil {
		fetched = slices.DeleteFunc(box.FetchedSessions(), func(s v1alpha1.BoundSession) bool { return s.Connection != name })
	}
	switch {
	case len(fetched) == 0, box.DeletionTimestamp != nil:
		return nil, errNoSuchSession
	case box.Status.Phase != v1alpha1.SandboxPending: // after a restart of its node, it is Pending again in a moment
		return nil, errNotRecorded
	}
	bound := box.Spec.Egress.Connections[slices.IndexFunc(box.Spec.Egress.Connections, func(c v1alpha1.BoundConnection) bool { return c.Name == name })]
	state, err := e.open(r.Context(), name, keys.Owner{Namespace: box.Namespace, ConnectionUID: string(bound.UID), Subject: fetched[0].Subject})
	if refused, is := errors.AsType[refusal](err); is && refused.code == http.StatusNotFound && !requires(&box.Spec.Class, fetched[0]) {
		return rawJSON(`{"cookies":[],"origins":[]}`), nil // the session has ended since the Sandbox was created, so it starts signed out
	}
	return state, err
}

func requires(class *v1alpha1.SandboxClassSpec, session v1alpha1.BoundSession) bool {
	return slices.ContainsFunc(class.Connections, func(role v1alpha1.ClassConnection) bool {
		return role.Required && role.Session != nil && role.Session.StateFile == session.StateFile
	})
}

// open takes the owner from the Sandbox, and not from the record. So a record that was moved to another user does not open.
func (e *Endpoint) open(ctx context.Context, connection string, of keys.Owner) (any, error) {
	notEnrolled := refusal{http.StatusNotFound, connections.NotEnrolled(of.Namespace, connection, of.Subject != "")}
	stored, err := e.Own.SandboxV1alpha1().ConnectionSessions(of.Namespace).Get(ctx, connections.SessionName(connection, types.UID(of.ConnectionUID), of.Subject), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err), err == nil && !(connections.Sessions{Keys: e.Keys(), Now: e.Clock.Now()}).Usable(stored):
		return nil, notEnrolled
	case err != nil:
		return nil, err
	}
	text, err := e.Keys().Decrypt(stored.Spec.KeyID, stored.Spec.Sealed, of)
	if err != nil {
		klog.FromContext(ctx).Error(err, "A browser session does not open for its owner", "connectionSession", klog.KObj(stored))
		return nil, notEnrolled
	}
	return rawJSON(text), nil
}
