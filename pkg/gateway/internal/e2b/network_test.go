package e2b

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const putNetwork = "PUT " + sandboxURL + "/network"

func (f *fixture) SetHosts(_ context.Context, _ *v1alpha1.SandboxInfo, list v1alpha1.AllowedHosts) error {
	record(f, &f.hosts, list)
	return nil
}

func TestCreate_AllowOut_BecomesTheListOfAClassWithNetwork(t *testing.T) {
	for _, reason := range []metav1.StatusReason{
		v1alpha1.StatusReasonEgressNotExcluded, v1alpha1.StatusReasonDeclarationMismatch,
	} {
		f := newFixture(t)
		f.onAcquire = func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error {
			f.onAcquire = nil
			return statusError(http.StatusUnprocessableEntity, reason)
		}
		const body = `{"network": {"denyOut": ["0.0.0.0/0"], "allowOut": ["A.example.com"]}}`
		require.Equal(t, http.StatusCreated, f.send(create, body).Code)
		want := &v1alpha1.SandboxSettings{Hosts: &v1alpha1.AllowedHosts{Allow: []string{"a.example.com"}}}
		assert.Equal(t, want, f.acquires[1].Settings)
	}
}

func TestUpdateNetwork_ReplacesTheList(t *testing.T) {
	for body, want := range map[string][]string{
		`{"allowOut": ["*.example.com"], "denyOut": ["0.0.0.0/0"]}`: {"*.example.com"},
		`{"allowOut": [], "denyOut": ["0.0.0.0/0"]}`:                nil,
		`{"allow_internet_access": false}`:                          nil,
		`{"allow_internet_access": true, "rules": {}}`:              {"*"},
		`{"allowOut": ["0.0.0.0/0"]}`:                               {"*"},
		`{}`:                                                        {"*"},
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
		require.Equal(t, http.StatusNoContent, f.send(putNetwork, body).Code, body)
		assert.Equal(t, []v1alpha1.AllowedHosts{{Allow: want}}, f.hosts, body)
	}
}

func TestUpdateNetwork_RefusesWhatAListCannotExpress(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	assertRefused(t, f.send(putNetwork, `{"denyOut": ["192.0.2.0/24"]}`), http.StatusBadRequest, "network.denyOut")
	assertRefused(t, f.send(putNetwork, `{"rules": {"example.com": []}}`), http.StatusBadRequest, "network.rules")
	assert.Empty(t, f.hosts)
}
