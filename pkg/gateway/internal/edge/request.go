package edge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// maxBody and maxBuildBody are more than the API server accepts.
const maxBody, maxBuildBody = 128 << 10, 384 << 10

var parameters = []string{
	"instance", "port", "path", "transport", "mustExist", "instructions", "mountRole", "mountId", "replacesSession",
}

// RouteOf reads a request's URL and headers. Its error is a bad request.
func RouteOf(r *http.Request) (core.Route, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return core.Route{}, badRequest("reading the query: %v: escape its values", err)
	}
	for name := range query {
		if !slices.Contains(parameters, name) {
			return core.Route{}, badRequest("the parameter %q is not known: give only %s", name, strings.Join(parameters, ", "))
		}
	}
	route := core.Route{
		Namespace: r.PathValue("namespace"), Runtime: r.PathValue("runtime"), Session: r.PathValue("session"),
		Sandbox: r.PathValue("sandbox"), Instance: query.Get("instance"),
		Port: query.Get("port"), Path: query.Get("path"), Transport: query.Get("transport"),
		MountRole:       cmp.Or(r.Header.Get("Omnia-Mount-Role"), query.Get("mountRole")),
		MountID:         cmp.Or(r.Header.Get("Omnia-Mount-Id"), query.Get("mountId")),
		ReplacesSession: cmp.Or(r.Header.Get("Omnia-Replaces-Session"), query.Get("replacesSession")),
		Delegation:      r.Header.Get(v1alpha1.DelegationHeader),
	}
	for name, value := range map[string]*bool{"mustExist": &route.MustExist, "instructions": &route.Instructions} {
		if *value, err = strconv.ParseBool(query.Get(name)); err != nil && query.Has(name) {
			return core.Route{}, badRequest("write %[1]s as %[1]s=true or %[1]s=false", name)
		}
	}
	if route.Session == "-" {
		if route.Session = r.Header.Get("Omnia-Session"); route.Session == "" {
			return core.Route{}, badRequest("the URL has - as its session: send the session in the header Omnia-Session")
		}
	}
	if err := route.Validate(); err != nil {
		return core.Route{}, badRequest("%v", err)
	}
	return route, nil
}

// DecodeBody reads a body to its end, because net/http notices only then if the caller hangs up. It refuses unknown fields.
func DecodeBody(r *http.Request, into any) error {
	limit := int64(maxBody)
	remedy := "variables are limited to 32 KiB and metadata to 8 KiB: write larger values to a file in the sandbox"
	if strings.HasPrefix(r.URL.Path, "/api/build/") {
		limit = maxBuildBody
		remedy = "a Dockerfile is limited to 48 KiB: move its scripts and large arguments into files"
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, limit))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return apierrors.NewRequestEntityTooLargeError(remedy)
	}
	if err == nil && len(body) > 0 {
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(into)
	}
	if err != nil {
		return badRequest("reading the body: %v", err)
	}
	return nil
}

func badRequest(format string, args ...any) error {
	return apierrors.NewBadRequest(fmt.Sprintf(format, args...))
}
