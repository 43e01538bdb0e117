package apiserver

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
)

// secretFields are the fields of each action's body that no audit event may have, whatever level the policy asks for.
var secretFields = map[string][][]string{
	"acquire": {{"spec", "settings", "variables"}, {"status", "token"}, {"status", "renewalToken"}},
	"touch":   {{"status", "link"}},
}

// withoutSecrets removes secretFields from the events of an audit backend.
type withoutSecrets struct{ audit.Backend }

func (b withoutSecrets) ProcessEvents(events ...*auditinternal.Event) bool {
	cleaned := make([]*auditinternal.Event, len(events))
	for i, event := range events {
		cleaned[i] = event
		if event.ObjectRef == nil || secretFields[event.ObjectRef.Subresource] == nil {
			continue
		}
		fields, copied := secretFields[event.ObjectRef.Subresource], *event
		copied.RequestObject = withoutFields(event.RequestObject, fields)
		copied.ResponseObject = withoutFields(event.ResponseObject, fields)
		cleaned[i] = &copied
	}
	return b.Backend.ProcessEvents(cleaned...)
}

// withoutFields returns nil for a body that it cannot read.
func withoutFields(body *runtime.Unknown, fields [][]string) *runtime.Unknown {
	var object map[string]any
	if body == nil || json.Unmarshal(body.Raw, &object) != nil {
		return nil
	}
	for _, field := range fields {
		unstructured.RemoveNestedField(object, field...)
	}
	out := *body
	out.Raw, _ = json.Marshal(object) // all of it has just been decoded
	return &out
}
