package gateway

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
)

var errPrivatePreview = apierrors.NewUnauthorized("this preview is private, or its sandbox is not running: open it with a link that has not expired")

func (h *handler) servePreview(w http.ResponseWriter, r *http.Request) {
	target, _ := h.Previews.TargetOf(r.Host)
	visit := preview.Visit{Origin: h.Previews.Origin(target), Port: target.Port}
	err := h.serveVisit(w, r, visit, target)
	if err == nil {
		return
	}
	status, refused := explainStream(err)
	if status == http.StatusUnauthorized {
		refused.message = errPrivatePreview.Error()
	}
	w.Header().Set(reasonHeader, string(refused.reason))
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, refused.message, status)
}

func (h *handler) serveVisit(w http.ResponseWriter, r *http.Request, visit preview.Visit, target preview.Target) error {
	if preview.InstallsServiceWorker(r) {
		return refuse(metav1.StatusReasonForbidden, "a preview may not install a service worker, which could read the token of a link")
	}
	token, fromLink := visit.Token(r)
	grant, isGrant := callertoken.ReadGrant(token)
	opens := isGrant && !grant.Renewal && grant.UID == target.UID &&
		(grant.Port == target.Port || !grant.IsLink()) && !grant.Expired(h.Clock.Now())
	switch {
	case fromLink && (!opens || !grant.IsLink()):
		return errPrivatePreview
	case fromLink:
		if _, err := identify(r, h.reviews, token); err != nil {
			return err
		}
		visit.Enter(w, r, token, grant.Expires-h.Clock.Now().Unix())
		return nil
	case !opens:
		return h.servePublic(w, r, visit, target)
	}
	s, err := h.admitStream(w, r, h.reviews, token)
	if err != nil {
		return err
	}
	defer s.done()
	return visit.Forward(pacedWriter{w}, r, func(out *http.Request) (*http.Response, error) {
		return h.callWith(s.ctx, grant).sendWithGrant(target.Port, out, s.cut)
	})
}

// servePublic neither counts as use, nor resumes a sandbox.
func (h *handler) servePublic(w http.ResponseWriter, r *http.Request, visit preview.Visit, target preview.Target) error {
	if h.Dialer == nil {
		return errPrivatePreview
	}
	s, err := h.admitStream(w, r, h.visits, string(target.UID))
	if err != nil {
		return err
	}
	defer s.done()
	transport := h.transports.get(transportKey{run{claim: target.UID}, target.Port}, func() http.RoundTripper {
		return throughTunnel(toPod(h.Dialer, func(ctx context.Context) (string, error) {
			found, err := h.findPublic(ctx, target.UID)
			return found.Address, err
		}), target.Port)
	})
	return visit.Forward(pacedWriter{w}, r, func(out *http.Request) (*http.Response, error) {
		answer, err := roundTrip(s.ctx, transport, out)
		if isNotSent(err) {
			return nil, refuse(ReasonUnreachable, "the sandbox is not running, or cannot be reached")
		}
		return answer, err
	})
}

// visitorsOf names the visitors of a namespace's previews. They share limits of their own, so that they cannot lock its agents out.
func visitorsOf(namespace string) string { return "visitors of " + namespace }

// reviewVisit is an Authenticate whose credential is the UID of a claim with public previews.
func (h *handler) reviewVisit(ctx context.Context, uid string) (string, error) {
	key := sha256.Sum256([]byte("public " + uid))
	if caller, known := h.verifier.verified.Get(key); known {
		return caller.(string), nil
	}
	found, err := h.findPublic(ctx, types.UID(uid))
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return "", errPrivatePreview
	case err != nil:
		return "", errors.New(err.Error()) // Its status is about the gateway, and not about the visitor.
	}
	caller := visitorsOf(found.Namespace)
	h.verifier.verified.Add(key, caller, keyVerifiedFor)
	return caller, nil
}

func (h *handler) findPublic(ctx context.Context, uid types.UID) (v1alpha1.SandboxPreviewStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	found, err := h.API.SandboxClaims(metav1.NamespaceDefault).Preview(ctx, string(uid), &v1alpha1.SandboxPreview{}, metav1.CreateOptions{})
	if err != nil {
		return v1alpha1.SandboxPreviewStatus{}, err
	}
	return found.Status, nil
}
