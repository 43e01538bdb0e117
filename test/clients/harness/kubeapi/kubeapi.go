// Package kubeapi is an in-memory stand-in for kube-apiserver. It stores objects, reviews tokens, evaluates RBAC for
// SubjectAccessReviews, and forwards the group sandbox.omnia as the aggregator does.
//
// It knows nothing about sandboxes. It does not validate, default, admit or garbage-collect objects, and it does not
// authorize the requests that it serves or forwards.
package kubeapi

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// groups lists the kinds that are served. Add a kind here when the product starts to use it.
var groups = []struct {
	version                 schema.GroupVersion
	namespaced, clusterWide []string
}{
	{v1(""), []string{"ConfigMap", "Event", "PersistentVolumeClaim", "Pod", "Secret", "Service", "ServiceAccount"},
		[]string{"Namespace", "Node"}},
	{v1("admissionregistration.k8s.io"), nil, []string{"MutatingWebhookConfiguration",
		"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "ValidatingWebhookConfiguration"}},
	{v1("apps"), []string{"Deployment"}, nil},
	{v1("coordination.k8s.io"), []string{"Lease"}, nil},
	{v1("discovery.k8s.io"), []string{"EndpointSlice"}, nil},
	{v1("events.k8s.io"), []string{"Event"}, nil},
	{v1("networking.k8s.io"), []string{"NetworkPolicy"}, nil},
	{v1("policy"), []string{"PodDisruptionBudget"}, nil},
	{v1("rbac.authorization.k8s.io"), []string{"Role", "RoleBinding"}, []string{"ClusterRole", "ClusterRoleBinding"}},
	{omniav1alpha1.SchemeGroupVersion, []string{"AgentRuntime", "ToolRegistry"}, []string{"Workspace"}},
}

func v1(group string) schema.GroupVersion { return schema.GroupVersion{Group: group, Version: "v1"} }

// Server is an http.Handler for the Kubernetes API.
type Server struct {
	*http.ServeMux
	store  *store
	tokens sync.Map // from a token to the review that it gets
}

// New returns a server without objects. sandboxAPI is the address of sandbox-apiserver, which gets each caller's own
// bearer token instead of the front proxy's headers.
func New(sandboxAPI string) *Server {
	s := &Server{ServeMux: http.NewServeMux(), store: newStore()}
	aggregator := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: sandboxAPI})
	aggregator.Transport = &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 100,
	}
	s.Handle("/apis/"+v1alpha1.SchemeGroupVersion.Group+"/", aggregator)
	s.Handle("POST /apis/authentication.k8s.io/v1/tokenreviews", handler(s.reviewToken))
	s.Handle("POST /apis/authorization.k8s.io/v1/subjectaccessreviews", handler(s.reviewAccess))

	discovered := []metav1.APIGroup{apiGroup(v1alpha1.SchemeGroupVersion)}
	for _, group := range groups {
		prefix := "/api/v1"
		if group.version.Group != "" {
			prefix = "/apis/" + group.version.String()
			discovered = append(discovered, apiGroup(group.version))
		}
		served := metav1.APIResourceList{GroupVersion: group.version.String()}
		for _, kind := range slices.Concat(group.namespaced, group.clusterWide) {
			namespaced := slices.Contains(group.namespaced, kind)
			entry := s.serveKind(prefix, group.version.WithKind(kind), namespaced)
			served.APIResources = append(served.APIResources, entry)
		}
		s.Handle("GET "+prefix, constant(served))
	}
	s.Handle("GET /api", constant(metav1.APIVersions{Versions: []string{"v1"}}))
	s.Handle("GET /apis", constant(metav1.APIGroupList{Groups: discovered}))
	s.Handle("GET /version", constant(struct{}{}))
	s.Handle("GET /openapi/v3", constant(struct{}{}))
	return s
}

func apiGroup(version schema.GroupVersion) metav1.APIGroup {
	only := metav1.GroupVersionForDiscovery{GroupVersion: version.String(), Version: version.Version}
	return metav1.APIGroup{
		Name: version.Group, Versions: []metav1.GroupVersionForDiscovery{only}, PreferredVersion: only,
	}
}

// serveKind registers the routes of a kind, and returns its entry for discovery.
func (s *Server) serveKind(prefix string, kind schema.GroupVersionKind, namespaced bool) metav1.APIResource {
	plural, singular := meta.UnsafeGuessKindToResource(kind)
	objects := &resource{store: s.store, kind: kind, name: plural.GroupResource()}
	collection := prefix + "/" + plural.Resource
	if namespaced {
		s.HandleFunc("GET "+collection, objects.listOrWatch)
		collection = prefix + "/namespaces/{namespace}/" + plural.Resource
	}
	s.HandleFunc("GET "+collection, objects.listOrWatch)
	s.Handle("POST "+collection, handler(objects.create))
	s.Handle("GET "+collection+"/{name}", handler(objects.get))
	s.Handle("DELETE "+collection+"/{name}", handler(objects.delete))
	for _, method := range []string{"PUT ", "PATCH "} {
		s.Handle(method+collection+"/{name}", handler(objects.update))
		s.Handle(method+collection+"/{name}/status", handler(objects.update))
	}
	return metav1.APIResource{
		Name: plural.Resource, SingularName: singular.Resource, Kind: kind.Kind, Namespaced: namespaced,
		Verbs: []string{"create", "delete", "get", "list", "patch", "update", "watch"},
	}
}

// handler responds with its result as JSON, or with the Status of its error.
type handler func(*http.Request) (any, error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	body, err := h(r)
	if err != nil {
		known, ok := errors.AsType[*apierrors.StatusError](err)
		if !ok {
			known = apierrors.NewBadRequest(err.Error())
		}
		status := known.Status()
		status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
		w.WriteHeader(int(status.Code))
		body = status
	}
	_ = json.NewEncoder(w).Encode(body) // it fails only if the client has gone
}

func constant(body any) handler {
	return func(*http.Request) (any, error) { return body, nil }
}
