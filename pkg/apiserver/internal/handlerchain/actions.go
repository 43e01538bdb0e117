package handlerchain

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericfilters "k8s.io/apiserver/pkg/server/filters"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

const (
	// maxPath and maxQuery are far more than any request for this group needs. The server parses a URL before it knows the caller, and a selector can
	// take a hundred times as much memory as its text.
	maxPath, maxQuery = 1 << 10, 4 << 10
	// maxTenantBody is far more than a claim, its actions or a pool need. Decoding a body can take a hundred times as much memory as well.
	maxTenantBody = 64 << 10
	// maxSessionBody has room for a task and variables, and for the copy of them that kubectl apply sends.
	maxSessionBody = 512 << 10
	// maxBuildBody has room for a Dockerfile of 48 KiB, in which JSON escapes every byte as six.
	maxBuildBody = 320 << 10
	// maxWatches is how many watches may be open.
	maxWatches = 2000
)

// limitURLs refuses longer URLs before they are parsed.
func limitURLs(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.URL.Path) <= maxPath && len(r.URL.RawQuery) <= maxQuery {
			next.ServeHTTP(w, r)
			return
		}
		refuse(w, r, &apierrors.StatusError{ErrStatus: metav1.Status{
			Status: metav1.StatusFailure, Code: http.StatusRequestURITooLong, Reason: metav1.StatusReasonBadRequest,
			Message: fmt.Sprintf("the URL's path is limited to %d bytes and its query to %d: shorten its selectors", maxPath, maxQuery),
		}})
	})
}

var watches = genericfilters.BasicLongRunningRequestCheck(sets.NewString("watch"), nil)

// IsLongRunning says which requests have no timeout, and do not count against the limit of requests in flight. An acquire waits for long, and is
// bounded by --max-waiters. Promotions and requests to a sandbox have limits of their own too.
func IsLongRunning(r *http.Request, info *request.RequestInfo) bool {
	return watches(r, info) || isProxied(info) || isOf(info, "projectversions") && info.Subresource == "diff" ||
		isOf(info, "sandboxclaims", "projectversions", "sandboxprojects") && info.Verb == "create" &&
			slices.Contains(waitingActions, info.Subresource)
}

var waitingActions = []string{
	"acquire", "enrol", "snapshot", "sync", "propose", "undo", "retry", "review", "approve", "reject", "push", "pull",
	"hosts",
}

// isProxied reports whether a request is forwarded to a sandbox, a workspace pod or the snapshot store. Its body is
// streamed, and never decoded.
func isProxied(info *request.RequestInfo) bool {
	return isOf(info, "sandboxclaims", "sandboxbuilds", "projectversions") && info.Subresource == "proxy"
}

func isOf(info *request.RequestInfo, resources ...string) bool {
	return info.IsResourceRequest && info.APIGroup == sandbox.GroupName && slices.Contains(resources, info.Resource)
}

// limitCallers refuses larger bodies of requests for what tenants write before they are decoded, and a user's watches beyond the user's share of maxWatches. It does
// not limit the server itself.
func limitCallers(next http.Handler) http.Handler {
	open := fairshare.New[string](maxWatches)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, ok := request.RequestInfoFrom(r.Context())
		switch {
		case !ok || access.IsByServer(r.Context()):
		case info.Verb == "watch":
			user, _ := request.UserFrom(r.Context())
			if !open.Take(user.GetName()) {
				refuse(w, r, apierrors.NewTooManyRequests("you have too many open watches: end some of them", 1))
				return
			}
			defer open.Return(user.GetName())
		case isOf(info, "sandboxclaims", "sandboxpools", "sandboxkeys", "projectversions", "agentsessions", "agents",
			"sandboxsnapshots", "sandboxbuilds", "sandboxprojects") && !isProxied(info) && r.Body != nil:
			if err := limitBody(r, info); err != nil {
				refuse(w, r, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// limitBody reads the body of a request, and gives it to whoever reads it next.
func limitBody(r *http.Request, info *request.RequestInfo) error {
	limit := maxTenantBody
	if isOf(info, "agentsessions", "agents") && info.Subresource == "" {
		limit = maxSessionBody
	}
	if isOf(info, "sandboxbuilds") && info.Subresource == "start" {
		limit = maxBuildBody
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, int64(limit)+1))
	switch {
	case err != nil:
		return apierrors.NewBadRequest(fmt.Sprintf("reading the body: %v", err))
	case len(body) > limit:
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the request body must be at most %d KiB: remove unneeded metadata", limit>>10))
	case len(body) == 0 && info.Subresource == "activity":
		body = []byte("{}")
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}
