package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestKeyCreate_PrintsTheDomainOfAWildcardIngress(t *testing.T) {
	t.Setenv("OMNIA_SANDBOX_GATEWAY", "")
	for hosts, want := range map[string]string{
		"a.example.com":               `API_URL=https://a.example.com\n.*\n.*KEY=\w+\nexport E2B_DOMAIN=localhost\n$`,
		"a.example.com *.example.net": `API_URL=https://a.example.com\n.*\n.*\nexport E2B_DOMAIN=example.net\n$`,
		"*.example.net":               `API_URL=https://api.example.net\n.*\n.*\nexport E2B_DOMAIN=example.net\n$`,
	} {
		ingress := &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{Namespace: "sandbox-system", Name: "sandbox-gateway"}}
		for host := range strings.FieldsSeq(hosts) {
			ingress.Spec.Rules = append(ingress.Spec.Rules, networkingv1.IngressRule{Host: host})
		}
		w := newWorld(t)
		w.others = append(w.others, ingress)
		_, said := w.run("key create")
		assert.Regexp(t, want, said)
	}
}

func TestKeyCreate_RefusesADomainThatTheSDKsCannotUse(t *testing.T) {
	for domain, says := range map[string]string{"$(x)": "write a domain such as", "http://example.net": "only by TLS"} {
		code, said := newWorld(t).run("key create --domain " + domain)
		assert.Equal(t, 1, code)
		assert.Contains(t, said, says)
	}
}
