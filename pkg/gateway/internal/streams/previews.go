package streams

import (
	"cmp"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// e2bPreviewStatuses are those of E2B's proxy, where they differ from ours.
var e2bPreviewStatuses = map[metav1.StatusReason]int{
	metav1.StatusReasonUnauthorized: http.StatusForbidden,
	core.ReasonUnreachable:          http.StatusBadGateway,
}

// ServePreview serves a request whose Host names a preview.
func (h *Handler) ServePreview(w http.ResponseWriter, r *http.Request) {
	target, _ := h.Previews.TargetOf(r.Host)
	visit := preview.Visit{Origin: h.Previews.Origin(target), Port: target.Port}
	if err := h.serveVisit(w, r, visit, target); err != nil {
		refused := explain(err, core.ErrPrivatePreview)
		if r.Header.Get(preview.TrafficHeader) != "" || e2bid.IsMarked(target.UID) {
			refused.Status = cmp.Or(e2bPreviewStatuses[refused.Reason], refused.Status)
		}
		w.Header().Set(edge.ReasonHeader, string(refused.Reason))
		w.Header().Set("Cache-Control", "no-store")
		http.Error(w, refused.Message, refused.Status)
	}
}

func (h *Handler) serveVisit(w http.ResponseWriter, r *http.Request, visit preview.Visit, target preview.Target) error {
	if preview.InstallsServiceWorker(r) {
		return core.Refuse(metav1.StatusReasonForbidden, "a preview may not install a service worker, which could read the token of a link")
	}
	token, fromLink := visit.Token(r)
	grant, isGrant := callertoken.ReadGrant(token)
	opens := isGrant && !grant.Renewal && grant.UID == target.UID &&
		(grant.Port == target.Port || !grant.IsLink()) && !grant.Expired(h.Clock.Now())
	switch {
	case fromLink && (!opens || !grant.IsLink()):
		return core.ErrPrivatePreview
	case fromLink:
		if _, err := h.callers.Identify(r, token); err != nil {
			return err
		}
		visit.Enter(w, r, token, grant.Expires-h.Clock.Now().Unix())
		return nil
	case !opens:
		return h.servePublic(w, r, visit, target)
	}
	s, err := h.admitStream(w, r, h.callers, token)
	if err != nil {
		return err
	}
	defer s.done()
	visit.Address = grant.PreviewAddress
	return visit.Forward(pacedWriter{w}, r, func(out *http.Request) (*http.Response, error) {
		return h.NewCall(core.RouteOfGrant(grant)).Send(s.ctx, target.Port, out, s.cut)
	})
}

func (h *Handler) servePublic(w http.ResponseWriter, r *http.Request, visit preview.Visit, target preview.Target) error {
	if h.Dialer == nil {
		return core.ErrPrivatePreview
	}
	s, err := h.admitStream(w, r, h.visits, string(target.UID))
	if err != nil {
		return err
	}
	defer s.done()
	found, err := h.DescribePublic(s.ctx, target.UID)
	if err != nil {
		return err
	}
	visit.Address = found.PreviewAddress
	return visit.Forward(pacedWriter{w}, r, func(out *http.Request) (*http.Response, error) {
		return h.SendPublic(s.ctx, target, out)
	})
}
