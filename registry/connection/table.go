package connection

import (
	"cmp"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Hosts", Type: "string", Description: "What may be reached."},
	{Name: "TLS", Type: "string", Description: "Whether the proxy reads requests, or only the TLS server name."},
	{Name: "Credentials", Type: "string", Description: "The types of the credentials that the proxy adds."},
	{Name: "Ready", Type: "string", Description: "Whether the proxy has its credentials; " +
		"if it has any, Unknown until a sandbox uses the Connection."},
	restutil.AgeColumn,
	{Name: "Message", Type: "string", Priority: 1, Description: "The Ready condition's message."},
}

func cells(c *sandbox.Connection, age string) []any {
	var credentials []string
	for _, credential := range c.Spec.Credentials {
		credentials = append(credentials, string(credential.Type))
	}
	ready := v1alpha1.ReadyCondition(c.Status.Conditions)
	checked := apimeta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionCredentialsChecked)
	if checked != nil {
		ready = cmp.Or(ready, *checked)
	}
	types := cmp.Or(strings.Join(credentials, ","), "<none>")
	return []any{c.Name, hosts(c), tlsMode(c), types, string(ready.Status), age, ready.Message}
}

func hosts(c *sandbox.Connection) string {
	if c.Spec.AllPublicHosts {
		return "<all public>"
	}
	all := slices.Clone(c.Spec.Hosts)
	for _, endpoint := range c.Spec.TCP {
		all = append(all, v1alpha1.TCPEndpoint(endpoint).String())
	}
	return restutil.PrintSome(all)
}

func tlsMode(c *sandbox.Connection) string {
	if len(c.Spec.TCP) > 0 {
		return "<none>"
	}
	return string(c.Spec.TLS)
}
