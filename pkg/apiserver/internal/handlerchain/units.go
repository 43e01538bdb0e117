package handlerchain

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/request"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// bodiesWithUnits has the type of each request body in which people write durations or quantities, by resource and subresource.
var bodiesWithUnits = map[[2]string]reflect.Type{
	{"sandboxclasses"}:           reflect.TypeFor[v1alpha1.SandboxClass](),
	{"clustersandboxclasses"}:    reflect.TypeFor[v1alpha1.ClusterSandboxClass](),
	{"agents"}:                   reflect.TypeFor[v1alpha1.Agent](),
	{"trusttiers"}:               reflect.TypeFor[v1alpha1.TrustTier](),
	{"sandboxprojects"}:          reflect.TypeFor[v1alpha1.SandboxProject](),
	{"agentsessions"}:            reflect.TypeFor[v1alpha1.AgentSession](),
	{"sandboxclaims"}:            reflect.TypeFor[v1alpha1.SandboxClaim](),
	{"sandboxclaims", "acquire"}: reflect.TypeFor[v1alpha1.SandboxAcquire](),
	{"sandboxbuilds", "start"}:   reflect.TypeFor[v1alpha1.BuildStart](),
	{"sandboxclaims", "enrol"}:   reflect.TypeFor[v1alpha1.SandboxEnrol](),
}

// checkUnits rejects a write with a duration or quantity that cannot be decoded. The decoders' own errors do not name the field, and there is no
// one decoder that all kinds of patches pass through.
func checkUnits(next http.Handler, maxBody int64) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := invalidUnits(r, maxBody); err != nil {
			refuse(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func invalidUnits(r *http.Request, maxBody int64) error {
	info, ok := request.RequestInfoFrom(r.Context())
	if !ok || info.APIGroup != sandbox.GroupName || access.IsByServer(r.Context()) {
		return nil
	}
	kind := bodiesWithUnits[[2]string{info.Resource, info.Subresource}]
	if kind == nil || !slices.Contains([]string{"create", "update", "patch"}, info.Verb) {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1)) // the handler rejects one that is too long
	if err != nil {
		return apierrors.NewBadRequest(fmt.Sprintf("reading the body: %v", err))
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	for _, document := range documentsOf(body, r.Header.Get("Content-Type")) {
		if errs := units.CheckJSON(document, kind, nil); len(errs) > 0 {
			named := struct{ Metadata struct{ Name string } }{}
			named.Metadata.Name = info.Name
			_ = json.Unmarshal(document, &named) // the name is only for the message
			return apierrors.NewInvalid(sandbox.Kind(kind.Name()), named.Metadata.Name, errs)
		}
	}
	return nil
}

// documentsOf returns a request body as whole or partial objects in JSON. It returns none for a malformed body, which the handler reports.
func documentsOf(body []byte, contentType string) []json.RawMessage {
	if strings.Contains(contentType, "yaml") && !json.Valid(body) {
		body, _ = yaml.YAMLToJSON(body)
	}
	if !strings.Contains(contentType, "json-patch") {
		return []json.RawMessage{body}
	}
	var operations []struct {
		Path  string
		Value json.RawMessage
	}
	_ = json.Unmarshal(body, &operations)
	var documents []json.RawMessage
	for _, operation := range operations {
		if len(operation.Value) > 0 {
			documents = append(documents, nestedAt(operation.Path, operation.Value))
		}
	}
	return documents
}

// nestedAt returns a document that has nothing but a value at a JSON pointer.
func nestedAt(pointer string, value json.RawMessage) json.RawMessage {
	const maxDepth, maxIndex = 8, 32 // beyond what any kind has
	segments := strings.SplitN(pointer, "/", maxDepth)[1:]
	for _, segment := range slices.Backward(segments) {
		if index, err := strconv.ParseUint(segment, 10, 32); err == nil || segment == "-" {
			value = fmt.Appendf(nil, "[%s%s]", strings.Repeat("null,", int(min(index, maxIndex))), value)
			continue
		}
		key, _ := json.Marshal(strings.NewReplacer("~1", "/", "~0", "~").Replace(segment)) // any text can be encoded
		value = fmt.Appendf(nil, "{%s:%s}", key, value)
	}
	return value
}
