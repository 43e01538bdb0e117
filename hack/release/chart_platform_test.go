package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/kustomize/api/types"
)

func TestChart_OptionalComponents_EqualTheirKustomizations(t *testing.T) {
	dist, work := packed(t, ""), t.TempDir()
	require.NoError(t, os.CopyFS(work+"/components", os.DirFS("../../manifests/components")))
	require.NoError(t, os.WriteFile(work+"/install.yaml", []byte(read(t, dist+"/install.yaml")), 0o600))
	for value, component := range map[string]string{
		"openShift": "openshift", "monitoring.serviceMonitor": "servicemonitor", "monitoring.alerts": "alerts", "monitoring.dashboard": "dashboard",
	} {
		kustomization := types.Kustomization{Resources: []string{"install.yaml"}, Components: []string{"components/" + component}}
		require.NoError(t, writeYAML(work+"/kustomization.yaml", kustomization))
		want, err := kustomize(work)
		require.NoError(t, err)
		assert.Equal(t, objects(t, string(want)), objects(t, render(t, dist, "--set "+value+"=true")), value)
	}
}

func TestChart_Monitoring_CanBeSelectedAndRead(t *testing.T) {
	const binding = "ClusterRoleBinding/omnia-sandboxes:metrics-reader"
	got := fields(t, render(t, packed(t, ""), "--set monitoring.alerts=true,monitoring.labels.release=stack,monitoring.serviceAccount=ops/prometheus"))
	assert.Equal(t, "stack", got["PrometheusRule/sandbox-system/sandbox-apiserver.metadata.labels.release"])
	assert.Equal(t, "ops", got[binding+".subjects.prometheus.namespace"])
	assert.Contains(t, got, "ClusterRole/"+got[binding+".roleRef.name"]+".kind")
}

func TestChart_IngressAndHTTPRoute_LeadToTheGatewaysMCPPort(t *testing.T) {
	const ingress, route = "Ingress/sandbox-system/sandbox-gateway.", "HTTPRoute/sandbox-system/sandbox-gateway."
	got := fields(t, render(t, packed(t, ""),
		`--set-json gateway.ingress={"enabled":true,"host":"*.example.com","className":"edge","tlsSecret":"tls","annotations":{"a":"1\n---"}} `+
			`--set-json gateway.httpRoute={"enabled":true,"parentRefs":[{"name":"public","namespace":"edge"}],"hostnames":["b.example.com"]}`))
	port := got["Service/sandbox-system/sandbox-gateway.spec.ports.mcp.port"]
	assert.Subset(t, got, map[string]string{
		ingress + "metadata.annotations.a":                                "1\n---",
		ingress + "spec.ingressClassName":                                 "edge",
		ingress + "spec.tls.0.secretName":                                 "tls",
		ingress + "spec.tls.0.hosts.0":                                    "*.example.com",
		ingress + "spec.rules.0.host":                                     "*.example.com",
		ingress + "spec.rules.0.http.paths.0.backend.service.name":        "sandbox-gateway",
		ingress + "spec.rules.0.http.paths.0.backend.service.port.number": port,

		route + "spec.parentRefs.public.namespace":              "edge",
		route + "spec.hostnames.0":                              "b.example.com",
		route + "spec.rules.0.backendRefs.sandbox-gateway.port": port,
		route + "spec.rules.0.timeouts.request":                 "0s",
	})
}

func TestChart_IngressWithOnlyADomain_HasTheHostsOfE2BsSDKs(t *testing.T) {
	const spec = "Ingress/sandbox-system/sandbox-gateway.spec."
	got := fields(t, render(t, packed(t, ""),
		"--set gateway.ingress.enabled=true,gateway.previews.domain=example.net,gateway.previews.tlsSecret=tls"))
	assert.Equal(t, "*.example.net", got[spec+"rules.0.host"])
	assert.Equal(t, "*.example.net", got[spec+"tls.0.hosts.0"])
	assert.NotContains(t, got, spec+"rules.1.host")
}

func TestChart_BindAuthenticatedOff_NoBindingNamesThatGroup(t *testing.T) {
	got := fields(t, render(t, packed(t, ""), "--set bindAuthenticated=false"))
	assert.Contains(t, got, "RoleBinding/sandbox-system/omnia-sandboxes:network-reader.subjects.system:serviceaccounts.name")
	for path := range got {
		assert.NotRegexp(t, `RoleBinding/.*\.subjects\.system:authenticated`, path)
	}
}

func TestChart_PodKeysThatWouldStopTheServer_Refused(t *testing.T) {
	dist := packed(t, "")
	for values, want := range map[string]string{
		`allPods.annotations={"karpenter.sh/do-not-disrupt":"true"}`:   "is reserved for the server",
		`classPodKeys=["sandbox.omnia/*"]`:                             "is reserved for the server",
		`classPodKeys=["*"]`:                                           "such as example.com/team",
		`allPods.annotations.note="` + strings.Repeat("a", 2000) + `"`: "shorten them",
	} {
		out, err := helm(t, dist, "template --set-json "+values)
		require.Error(t, err, values)
		assert.Contains(t, out, want)
	}
}

func TestChart_IngressController_GetsWhatItNeeds(t *testing.T) {
	const (
		ingress = "Ingress/sandbox-system/sandbox-gateway.metadata.annotations."
		service = "Service/sandbox-system/sandbox-gateway.metadata.annotations."
		class   = "Ingress/sandbox-system/sandbox-gateway.spec.ingressClassName"
		backend = "BackendConfig/sandbox-system/sandbox-gateway.spec.timeoutSec"
		nginx   = ingress + "nginx.ingress.kubernetes.io/"
		alb     = ingress + "alb.ingress.kubernetes.io/"
		withTLS = " --set gateway.tlsSecret=tls"
	)
	dist := packed(t, "")
	// An empty value means that the field is absent.
	for values, want := range map[string]map[string]string{
		"": {nginx + "proxy-body-size": "", backend: ""},
		"nginx": {
			nginx + "proxy-body-size": "0", nginx + "proxy-request-buffering": "off", nginx + "backend-protocol": "",
		},
		"nginx" + withTLS + ` --set-json gateway.ingress.annotations={"nginx.ingress.kubernetes.io/proxy-body-size":"1g"}`: {
			nginx + "proxy-body-size": "1g", nginx + "proxy-read-timeout": "3600", nginx + "backend-protocol": "HTTPS",
		},
		"traefik" + withTLS: {service + "traefik.ingress.kubernetes.io/service.serversscheme": "https"},
		"gke": {
			backend: "86400", ingress + "kubernetes.io/ingress.class": "gce",
			service + "cloud.google.com/neg":            `{"ingress": true}`,
			service + "cloud.google.com/backend-config": `{"ports": {"8080": "sandbox-gateway"}}`,
		},
		"gke,gateway.ingress.className=gce-internal" + withTLS: {
			class: "", ingress + "kubernetes.io/ingress.class": "gce-internal",
			service + "cloud.google.com/app-protocols": `{"mcp": "HTTPS"}`,
		},
		"gke,gateway.ingress.enabled=false,gateway.service.annotations.own=kept": {
			backend: "", service + "cloud.google.com/neg": "", service + "own": "kept",
		},
		"alb,gateway.ingress.className=alb" + withTLS: {
			class: "alb", alb + "target-type": "ip", alb + "healthcheck-protocol": "HTTPS",
		},
	} {
		got := fields(t, render(t, dist,
			"--set gateway.ingress.enabled=true,gateway.ingress.host=a.example.com,gateway.ingress.controller="+values))
		for path, value := range want {
			assert.Equal(t, value, got[path], "%s with %s", path, values)
		}
	}
}

func TestChart_FullRootRuntimeClasses_ReachTheServerAndThePolicy(t *testing.T) {
	const variable = "ValidatingAdmissionPolicy/omnia-sandboxes.spec.variables.fullRootRuntimeClasses.expression"
	dist := packed(t, "")
	assert.Equal(t, "[]", fields(t, render(t, dist, ""))[variable])

	rendered := render(t, dist, `--set-json fullRootRuntimeClasses=["kata","gvisor"]`)
	assert.Equal(t, `["kata","gvisor"]`, fields(t, rendered)[variable])
	assert.Contains(t, rendered, "--full-root-runtime-classes=kata,gvisor")
}
