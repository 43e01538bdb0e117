package apiserver

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/plugin/pkg/audit/fake"
)

func TestAuditEvents_HaveNoVariablesTokensOrLinks(t *testing.T) {
	for subresource, bodies := range map[string][2]string{
		"acquire": {`{"spec": {"settings": {"variables": {"A": "secret"}, "autoResume": true}}, ` +
			`"status": {"token": "secret", "renewalToken": "secret"}}`,
			`{"spec": {"settings": {"autoResume": true}}, "status": {}}`},
		"touch": {`{"status": {"link": {"token": "secret"}}}`, `{"status": {}}`},
	} {
		var written []*auditinternal.Event
		body := &runtime.Unknown{Raw: []byte(bodies[0])}
		withoutSecrets{&fake.Backend{OnRequest: func(events []*auditinternal.Event) { written = events }}}.ProcessEvents(
			&auditinternal.Event{ObjectRef: &auditinternal.ObjectReference{Subresource: subresource}, RequestObject: body, ResponseObject: body})
		require.Len(t, written, 1)
		assert.JSONEq(t, bodies[1], string(written[0].RequestObject.Raw))
		assert.JSONEq(t, bodies[1], string(written[0].ResponseObject.Raw))
	}
}
