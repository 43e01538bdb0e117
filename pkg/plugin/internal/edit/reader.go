// Package edit changes objects safely. A command reads them with a Reader and edits them in memory. Apply then writes
// the fields that differ, once all the writes have passed a dry run.
package edit

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// Reader reads objects, and remembers them as they are stored.
type Reader struct {
	cluster *cluster.Client
	// stored maps the result of Describe to a copy of the object.
	stored map[string]client.Object
	// Lenient makes an object that cannot be read count as missing, because printing needs no cluster.
	Lenient bool
}

// NewReader returns a Reader for the client's namespace.
func NewReader(c *cluster.Client) *Reader {
	return &Reader{cluster: c, stored: map[string]client.Object{}}
}

// Describe returns an object's kind and name.
func Describe(object client.Object) string {
	return reflect.TypeOf(object).Elem().Name() + " " + object.GetName()
}

// Remember records an object that was read in another way.
func (r *Reader) Remember(object client.Object) {
	r.stored[Describe(object)] = object.DeepCopyObject().(client.Object)
}

// Exists reports whether an object of this kind and name has been read.
func (r *Reader) Exists(object client.Object) bool { return r.stored[Describe(object)] != nil }

// Find reads an object, and reports whether it exists.
func (r *Reader) Find(ctx context.Context, name string, into client.Object) (bool, error) {
	err := r.cluster.Get(ctx, name, into)
	if err == nil {
		r.Remember(into)
	}
	if r.Lenient || apierrors.IsNotFound(err) {
		return err == nil, nil
	}
	return err == nil, err
}

// List lists objects, without remembering them.
func (r *Reader) List(ctx context.Context, into client.ObjectList) error {
	if err := r.cluster.Objects.List(ctx, into, client.InNamespace(r.cluster.Namespace)); !r.Lenient {
		return err
	}
	return nil
}

// ChangesTo returns the changes that lead from the stored objects to the wanted ones. It patches single fields, because
// the types of Omnia's kinds here lack most of theirs.
func (r *Reader) ChangesTo(wanted ...client.Object) ([]Change, error) {
	var changes []Change
	for _, object := range wanted {
		stored := r.stored[Describe(object)]
		if stored == nil {
			object.SetNamespace(r.cluster.Namespace)
			changes = append(changes, Change{Object: object, Done: Describe(object) + " created"})
			continue
		}
		operations, err := difference(stored, object)
		if err != nil {
			return nil, err
		}
		if len(operations) == 0 {
			continue
		}
		lock := jsonpatch.NewOperation("replace", "/metadata/resourceVersion", stored.GetResourceVersion())
		patch, err := json.Marshal(append(operations, lock))
		if err != nil {
			return nil, err
		}
		changes = append(changes, Change{
			Object: object, Patch: client.RawPatch(types.JSONPatchType, patch),
			Done: Describe(object) + " changed:" + describeOperations(operations),
		})
	}
	return changes, nil
}

func difference(from, to client.Object) ([]jsonpatch.Operation, error) {
	before, err := json.Marshal(from)
	if err != nil {
		return nil, err
	}
	after, err := json.Marshal(to)
	if err != nil {
		return nil, err
	}
	return jsonpatch.CreatePatch(before, after)
}

func describeOperations(operations []jsonpatch.Operation) string {
	var lines []string
	for _, operation := range operations {
		value, _ := json.Marshal(operation.Value) // it has come from JSON
		if operation.Operation == "remove" {
			value = []byte("removed")
		}
		field := strings.ReplaceAll(operation.Path[1:], "/", ".")
		lines = append(lines, terminal.Escape(fmt.Sprintf("\n  %s: %s", field, value)))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
