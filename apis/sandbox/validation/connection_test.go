package validation

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// connectionWith is a Connection to two hosts, with these fields of its spec.
func connectionWith(t *testing.T, fields string) *sandbox.Connection {
	in, out := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "b", ResourceVersion: "1"}}, &sandbox.Connection{}
	in.Spec.Hosts = []string{"a.example.com", "*.example.org"}
	require.NoError(t, yaml.UnmarshalStrict([]byte("{"+strings.ReplaceAll(fields, "REF", "secretRef: {name: s, key: k}")+"}"), &in.Spec))
	scheme.Default(in)
	require.NoError(t, scheme.Convert(in, out, nil))
	return out
}

func TestValidateConnection(t *testing.T) {
	for fields, refused := range map[string]string{
		`tls: Passthrough, port: 8443, env: [{name: TOKEN, value: none}]`:                             "",
		`requests: [{methods: [GET]}, {paths: [/a, /b%2Fc/*]}], clientCredentials: Keep`:              "",
		`credentials: [{type: Bearer, REF}, {type: Header, header: X-Key, REF}]`:                      "",
		`credentials: [{type: Bearer, REF}, {type: Basic, username: u, hosts: [a.example.org], REF}]`: "",

		`browserSession: {signInURL: "https://a.example.com/in?a,b"}, perUser: true`:                                               "",
		`browserSession: {signedOutURLs: ["https://b.example.org:8443/"]}, port: 8443, tls: Inspect, requests: [{methods: [GET]}]`: "",
		`perUser: true`:      "perUser",
		`browserSession: {}`: "browserSession.signInURL",
		`browserSession: {signInURL: "https://a.example.com"}, tls: Inspect, clientCredentials: Remove, credentials: [{type: Bearer, REF}]`: "credentials clientCredentials",
		`browserSession: {signedOutURLs: ["http://a.example.com", "https://u:p@a.example.com", "https://b.example.com", "https://a.example.com:1", "https://a.example.com/a,b"]}`: `
			browserSession.signedOutURLs[0] browserSession.signedOutURLs[1] browserSession.signedOutURLs[2] browserSession.signedOutURLs[3] browserSession.signedOutURLs[4]`,

		`hosts: [], allPublicHosts: true, requests: [{methods: [GET]}], env: [{name: DENO_CERT}]`: "",
		`allPublicHosts: true`:                              "hosts",
		`hosts: [], allPublicHosts: true, tls: Passthrough`: "tls",
		`hosts: [], allPublicHosts: true, clientCredentials: Remove, credentials: [{type: Bearer, REF}]`: "credentials",
		`hosts: [], allPublicHosts: true, browserSession: {signInURL: "https://a.example.com"}`:          "browserSession",

		`hosts: [], allPublicHosts: true, transparent: true`: "",
		`transparent: true`: "transparent",
		`hosts: [], allPublicHosts: true, transparent: true, port: 8443`:                   "transparent",
		`hosts: [], allPublicHosts: true, transparent: true, clientCredentials: Remove`:    "transparent",
		`hosts: [], allPublicHosts: true, transparent: true, requests: [{methods: [GET]}]`: "transparent",

		`hosts: [], tcp: [{host: a.com, port: 22}, {host: a.com, port: 443}], env: [{name: PGUSER}]`: "",
		`hosts: [], tcp: [{host: "*.a.com", port: 1}, {host: 10.0.0.1, port: 1}, {host: db.a.svc, port: 1}]`: `
			tcp[0].host tcp[1].host tcp[2].host`,
		`hosts: [], tcp: [{host: a.com}, {host: a.com, port: 65536}, {host: a.com, port: 1}, {host: a.com, port: 1}]`: `
			tcp[0].port tcp[1].port tcp[3]`,
		`tcp: [{host: a.com, port: 1}], allPublicHosts: true, transparent: true, browserSession: {}, perUser: true`: `
			hosts allPublicHosts transparent browserSession perUser`,
		`tcp: [{host: a.com, port: 1}], port: 1, requests: [{}], credentials: [{type: Bearer, REF}], caBundle: a`: `
			hosts port requests credentials caBundle`,
		`hosts: [], tcp: [{host: a.com, port: 1}], tls: Passthrough, clientCredentials: Keep`: "tls clientCredentials",

		`hosts: []`: "hosts",
		`hosts: [A.example.com, "https://a.com", "a.com:443", 10.0.0.1, "a.*.com"]`: "hosts[0] hosts[1] hosts[2] hosts[3] hosts[4]",
		`hosts: [kubernetes.default.svc, a.b.svc.cluster.local, "*.cluster.local"]`: "hosts[0] hosts[1] hosts[2]",
		`hosts: ["*.com", "*.co.uk", "*.github.io", "*.compute.amazonaws.com"]`:     "hosts[0] hosts[1] hosts[2] hosts[3]",
		`hosts: [a.com, a.com]`:                             "hosts[1]",
		`port: 65536, tls: None, clientCredentials: Some`:   "port tls clientCredentials",
		`requests: [{}, {methods: [get, TRACE]}]`:           "requests[0] requests[1].methods[0] requests[1].methods[1]",
		`requests: [{paths: [a, /a*, /a/../b, "/a?b"]}]`:    "requests[0].paths[0] requests[0].paths[1] requests[0].paths[2] requests[0].paths[3]",
		`env: [{name: SSL_CERT_FILE}, {name: https_proxy}]`: "env[0].name env[1].name",
		`caBundle: LS0tLS1CRUdJTg==`:                        "caBundle",

		`tls: Passthrough, requests: [{paths: [/]}], credentials: [{type: Bearer, REF}]`:  "requests credentials",
		`clientCredentials: Keep, credentials: [{type: Bearer, REF}]`:                     "credentials",
		`credentials: [{secretRef: {name: S, key: ..}}]`:                                  "credentials[0].secretRef.name credentials[0].secretRef.key credentials[0].type",
		`credentials: [{type: Bearer, username: u, header: h, REF}]`:                      "credentials[0].username credentials[0].header",
		`credentials: [{type: Basic, REF}, {type: Header, header: host, REF}]`:            "credentials[0].username credentials[1].header",
		`credentials: [{type: Bearer, hosts: [b.example.com], REF}]`:                      "credentials[0].hosts[0]",
		`hosts: ["*.example.org"], credentials: [{type: Bearer, REF}]`:                    "credentials[0].hosts",
		`credentials: [{type: Bearer, REF}, {type: Header, header: authorization, REF}]`:  "credentials[1]",
		`credentials: [` + strings.Repeat(`{type: Bearer, REF},`, MaxCredentials+1) + `]`: "credentials",
	} {
		t.Run(fields, func(t *testing.T) {
			var want []string
			for name := range strings.FieldsSeq(refused) {
				want = append(want, "spec."+name)
			}
			c := connectionWith(t, fields)
			requireRefused(t, asStored(ValidateConnection(c), c, nil, ""), want...)
		})
	}
	requireSays(t, ValidateConnection(connectionWith(t, `requests: [{paths: [/`+characters(maxConnectionSpec)+`]}]`)), "split the Connection")
}

func TestValidateConnection_SetsTheVisibleGPUs_IsRefused_UnlessItIsStoredSo(t *testing.T) {
	c := connectionWith(t, `env: [{name: NVIDIA_VISIBLE_DEVICES, value: all}]`)
	requireRefused(t, ValidateConnection(c), "spec.env[0].name")
	require.Empty(t, ValidateConnectionUpdate(c, c))
}

func TestValidateConnectionUpdate_RefusesOnlyNewErrors(t *testing.T) {
	requireRefused(t, ValidateConnectionUpdate(connectionWith(t, `hosts: ["*.github.io", b]`), connectionWith(t, `hosts: ["*.github.io"]`)), "spec.hosts[1]")
}
