package edge

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/paced"
)

const (
	// UploadPath takes a PUT of the files of a build, with the token of core.Runtime.FindUpload as UploadParameter. It
	// needs no header, because E2B's SDKs send none.
	UploadPath      = "/api/upload"
	UploadParameter = "token"

	// uploadTimeout is as long as that token lasts.
	uploadTimeout = time.Hour
	// drainTimeout is how long the rest of a refused upload is read. Clients look for an answer only after they have sent it.
	drainTimeout = 10 * time.Second
)

// RegisterUpload adds UploadPath to a mux.
func RegisterUpload(mux *http.ServeMux, g *core.Gateway, callers *Callers) {
	mux.Handle("PUT "+UploadPath, Counted(func(w http.ResponseWriter, r *http.Request) {
		if err := callers.upload(w, r, g); err != nil {
			refused := Native.Explain(err)
			WriteRefusal(w, refused.Status, refused)
			return
		}
		WriteJSON(w, http.StatusOK, struct{}{})
	}))
}

func (c *Callers) upload(w http.ResponseWriter, r *http.Request, g *core.Gateway) error {
	token := r.URL.Query().Get(UploadParameter)
	grant, _ := callertoken.ReadGrant(token)
	if grant.Files == "" {
		return apierrors.NewUnauthorized("the URL of the upload has no valid token: ask for a new one")
	}
	caller, err := c.Identify(r, token)
	if err != nil {
		return err
	}
	if r.ContentLength > snapshotapi.MaxUpload {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the files of a build may take %s: list those that it "+
			"does not need in .dockerignore", units.FormatSize(snapshotapi.MaxUpload)))
	}
	if !c.calls.Take(caller) {
		return ErrBusy
	}
	defer c.calls.Return(caller)
	ctx, cancel := context.WithTimeout(core.WithToken(r.Context(), token), uploadTimeout)
	defer cancel()
	runtime := core.Runtime{Gateway: g, Route: core.Route{Namespace: grant.Namespace, Runtime: grant.Runtime}}
	// The store also ends an upload that stalls, but kube-apiserver holds back that answer until another byte arrives.
	body := paced.NewBody(w, r, drainTimeout)
	err = runtime.Upload(ctx, grant.Files, body)
	_ = body.Close()
	if body.Stalled() {
		return apierrors.NewBadRequest(fmt.Sprintf("the upload made no progress for %s: send it again", paced.SilenceTimeout))
	}
	if err != nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
	return err
}
