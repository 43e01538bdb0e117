package kubeapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apiserver/pkg/storage/names"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/ptr"
)

var errStale = errors.New("the object has been modified")

// resource serves the objects of one kind.
type resource struct {
	store *store
	kind  schema.GroupVersionKind
	name  schema.GroupResource
}

// readBody returns a request's body as JSON. Clients send Kubernetes' own kinds as protobuf.
func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.Header.Get("Content-Type") != runtime.ContentTypeProtobuf {
		return body, err
	}
	typed, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, nil)
	if err != nil {
		return nil, err
	}
	return json.Marshal(typed)
}

func decodeBody(r *http.Request, into any) error {
	body, err := readBody(r)
	if err != nil || len(body) == 0 {
		return err
	}
	return json.Unmarshal(body, into)
}

// find returns the object that a request names. The caller holds the store's lock.
func (res *resource) find(r *http.Request) (key, *object, error) {
	k := key{res.kind.GroupKind(), r.PathValue("namespace"), r.PathValue("name")}
	stored, found := res.store.objects[k]
	if !found {
		return k, nil, apierrors.NewNotFound(res.name, k.name)
	}
	return k, stored, nil
}

func (res *resource) create(r *http.Request) (any, error) {
	created := &object{}
	if err := decodeBody(r, created); err != nil {
		return nil, err
	}
	created.SetName(cmp.Or(created.GetName(), names.SimpleNameGenerator.GenerateName(created.GetGenerateName())))
	created.SetNamespace(r.PathValue("namespace"))
	created.SetUID(uuid.NewUUID())
	created.SetCreationTimestamp(metav1.Now())
	created.SetGeneration(1)

	res.store.Lock()
	defer res.store.Unlock()
	k := key{res.kind.GroupKind(), created.GetNamespace(), created.GetName()}
	if res.store.objects[k] != nil {
		return nil, apierrors.NewAlreadyExists(res.name, k.name)
	}
	if err := allocate(created, len(res.store.history)); err != nil {
		return nil, err
	}
	res.store.write(k, created)
	return created, nil
}

// allocate sets the fields of a new object that our controllers wait for. Nothing is routed to a Service's address.
func allocate(created *object, unique int) error {
	switch created.GetKind() {
	case "Service":
		if given, _, _ := unstructured.NestedString(created.Object, "spec", "clusterIP"); given != "" {
			return nil
		}
		address := fmt.Sprintf("172.16.%d.%d", byte(unique>>8), byte(unique))
		return unstructured.SetNestedField(created.Object, address, "spec", "clusterIP")
	case "PersistentVolumeClaim":
		return unstructured.SetNestedField(created.Object, fmt.Sprint("volume-", unique), "spec", "volumeName")
	}
	return nil
}

// update serves PUT and PATCH, of an object or of its status.
func (res *resource) update(r *http.Request) (any, error) {
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	res.store.Lock()
	defer res.store.Unlock()
	k, old, err := res.find(r)
	if err != nil {
		return nil, err
	}
	sent, err := applyBody(r, old, body)
	if err != nil {
		return nil, err
	}
	if version := sent.GetResourceVersion(); version != "" && version != old.GetResourceVersion() {
		return nil, apierrors.NewConflict(res.name, k.name, errStale)
	}
	updated, status := sent, old.Object["status"]
	if strings.HasSuffix(r.Pattern, "/status") {
		updated, status = old.DeepCopy(), sent.Object["status"]
	}
	if status != nil {
		updated.Object["status"] = status
	}
	updated.SetUID(old.GetUID())
	if !reflect.DeepEqual(updated.Object["spec"], old.Object["spec"]) {
		updated.SetGeneration(old.GetGeneration() + 1)
	}
	if !reflect.DeepEqual(updated, old) {
		res.store.write(k, updated)
	}
	return updated, nil
}

// applyBody returns the object that a PUT or PATCH asks for.
func applyBody(r *http.Request, old *object, body []byte) (*object, error) {
	original, err := old.MarshalJSON()
	if err != nil {
		return nil, err
	}
	switch format := types.PatchType(r.Header.Get("Content-Type")); {
	case r.Method == http.MethodPut:
	case format == types.MergePatchType:
		body, err = jsonpatch.MergePatch(original, body)
	case format == types.StrategicMergePatchType:
		typed, _ := scheme.Scheme.New(old.GroupVersionKind()) // the patch fails without a type
		body, err = strategicpatch.StrategicMergePatch(original, body, typed)
	default:
		err = fmt.Errorf("the test's Kubernetes API does not support %s", format)
	}
	if err != nil {
		return nil, err
	}
	sent := &object{}
	return sent, sent.UnmarshalJSON(body)
}

// delete removes an object at once, except for a scheduled pod, which stays until the kubelet has stopped it.
func (res *resource) delete(r *http.Request) (any, error) {
	var options metav1.DeleteOptions
	if err := decodeBody(r, &options); err != nil {
		return nil, err
	}
	res.store.Lock()
	defer res.store.Unlock()
	k, old, err := res.find(r)
	if err != nil {
		return nil, err
	}
	required := ptr.Deref(options.Preconditions, metav1.Preconditions{})
	uid, version := old.GetUID(), old.GetResourceVersion()
	if ptr.Deref(required.UID, uid) != uid || ptr.Deref(required.ResourceVersion, version) != version {
		return nil, apierrors.NewConflict(res.name, k.name, errStale)
	}
	node, _, _ := unstructured.NestedString(old.Object, "spec", "nodeName")
	switch {
	case node == "" || ptr.Equal(options.GracePeriodSeconds, ptr.To[int64](0)):
		res.store.write(k, nil)
	case old.GetDeletionTimestamp() == nil:
		terminating := old.DeepCopy()
		terminating.SetDeletionTimestamp(ptr.To(metav1.Now()))
		res.store.write(k, terminating)
		return terminating, nil
	}
	return old, nil
}
