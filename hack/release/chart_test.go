package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/kustomize/kyaml/kio"
)

const (
	chartFile = "/omnia-sandboxes-0.2.0.tgz"

	// Paths as fields returns them.
	embedded         = "StatefulSet/sandbox-system/sandbox-apiserver.spec."
	embeddedPod      = embedded + "template.spec."
	serverContainer  = embeddedPod + "containers.server."
	ha               = "Deployment/sandbox-system/sandbox-apiserver.spec."
	haPod            = ha + "template.spec."
	gatewaySpec      = "Deployment/sandbox-system/sandbox-gateway.spec."
	gatewayPod       = gatewaySpec + "template.spec."
	gatewayContainer = gatewayPod + "containers.gateway."
	storeSpec        = "Deployment/sandbox-system/sandbox-snapshot-store.spec."
	storePod         = storeSpec + "template.spec."
	storeContainer   = storePod + "containers.store."
	storeVolume      = "PersistentVolumeClaim/sandbox-system/sandbox-snapshot-store"
	storePolicy      = "NetworkPolicy/sandbox-system/sandbox-snapshot-store.spec."
	toolsAnnotation  = embedded + "template.metadata.annotations.sandbox.omnia/tools-image"
	egressAnnotation = embedded + "template.metadata.annotations.sandbox.omnia/egress-image"
	podSecurity      = "Namespace/sandbox-system.metadata.labels.pod-security.kubernetes.io/enforce"
	networkPolicy    = "NetworkPolicy/sandbox-system/sandbox-apiserver"
)

var helmBinary = sync.OnceValues(exec.Command("go", "tool", "-n", "helm").Output)

// helm runs Helm, which sees no cluster, on the chart in dist.
func helm(t *testing.T, dist, args string) (string, error) {
	t.Helper()
	binary, err := helmBinary()
	require.NoError(t, err, "building Helm: run `GOWORK=off go -C hack/release tool helm` to see why")
	cmd := exec.CommandContext(t.Context(), strings.TrimSpace(string(binary)), append(strings.Fields(args), dist+chartFile)...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func render(t *testing.T, dist, args string) string {
	t.Helper()
	out, err := helm(t, dist, "template "+args)
	require.NoError(t, err, out)
	return out
}

// objects returns the objects of a manifest by kind, namespace and name.
func objects(t *testing.T, manifest string) map[string]object {
	t.Helper()
	nodes, err := kio.FromBytes([]byte(manifest))
	require.NoError(t, err)
	require.NotEmpty(t, nodes)
	all := map[string]object{}
	for _, node := range nodes {
		id := strings.ReplaceAll(node.GetKind()+"/"+node.GetNamespace()+"/"+node.GetName(), "//", "/")
		require.NotContains(t, all, id)
		all[id], err = node.Map()
		require.NoError(t, err)
	}
	return all
}

// fields returns every value of a manifest by its path. An item of a list is named by its name or its flag, or else by its index.
func fields(t *testing.T, manifest string) map[string]string {
	t.Helper()
	all := map[string]string{}
	var add func(path string, value any)
	add = func(path string, value any) {
		switch value := value.(type) {
		case object:
			for key, field := range value {
				add(path+"."+key, field)
			}
		case []any:
			for i, item := range value {
				named, _ := item.(object)
				name, _ := named["name"].(string)
				if strings.HasSuffix(path, ".args") {
					name, item, _ = strings.Cut(fmt.Sprint(item), "=")
				}
				add(path+"."+cmp.Or(name, strconv.Itoa(i)), item)
			}
		default:
			all[path] = fmt.Sprint(value)
		}
	}
	for id, o := range objects(t, manifest) {
		add(id, o)
	}
	return all
}

func TestChart_Defaults_EqualTheManifests(t *testing.T) {
	for _, registry := range []string{"", "registry.example/omnia"} {
		dist := packed(t, registry)
		assert.Equal(t, objects(t, read(t, dist+"/install.yaml")), objects(t, render(t, dist, "--kube-version 1.34.1-vendor.1")))
		assert.Equal(t, objects(t, read(t, dist+"/install-ha.yaml")),
			objects(t, render(t, dist, "--set etcd.external=true,snapshots.enabled=true")))
		out, err := helm(t, dist, "lint --strict")
		assert.NoError(t, err, out)
	}
}

func TestChart_Values_ChangeTheirFieldsAndNoOthers(t *testing.T) {
	const sysctl = "net.ipv4.ip_unprivileged_port_start"
	dist := packed(t, "")
	for values, changed := range map[string]map[string]string{
		"replicas=1":                         {},
		"images.server=a:1,images.tools=b:2": {serverContainer + "image": "a:1", storeContainer + "image": "a:1", toolsAnnotation: "b:2"},
		"podEndpointCIDRs={10.0.0.0/24}":     {serverContainer + "args.--pod-endpoint-cidr": "10.0.0.0/24"},
		"images.egress=c:3":                  {egressAnnotation: "c:3"},
		"extraArgs={--max-waiters=3}":        {serverContainer + "args.--max-waiters": "3"},
		"storage.className=fast,storage.size=9Gi": {
			embedded + "volumeClaimTemplates.0.spec.storageClassName":           "fast",
			embedded + "volumeClaimTemplates.0.spec.resources.requests.storage": "9Gi",
			storeVolume + ".spec.storageClassName":                              "fast",
		},
		"snapshots.className=slow,snapshots.size=1Ti,snapshots.extraArgs={--max-transfers=8}": {
			storeVolume + ".spec.storageClassName": "slow", storeVolume + ".spec.resources.requests.storage": "1Ti",
			storeContainer + "args.--max-transfers": "8",
		},
		"nodeSelector.pool=a,snapshots.nodeSelector.zone=b,snapshots.resources.limits.memory=1Gi": {
			embeddedPod + "nodeSelector.pool": "a", storePod + "nodeSelector.zone": "b",
			storeContainer + "resources.limits.memory": "1Gi", storeContainer + "env.GOMEMLIMIT.value": "900MiB",
		},
		"images.gateway=d:4,gateway.replicas=3,gateway.extraArgs={--wait=9s}": {
			gatewayContainer + "image": "d:4", gatewaySpec + "replicas": "3", gatewayContainer + "args.--wait": "9s",
		},
		"gateway.tlsSecret=mine": {
			gatewayContainer + "args.--tls-cert-file":       "/tls/tls.crt",
			gatewayContainer + "args.--tls-key-file":        "/tls/tls.key",
			gatewayContainer + "volumeMounts.tls.name":      "tls",
			gatewayContainer + "volumeMounts.tls.mountPath": "/tls",
			gatewayPod + "volumes.tls.name":                 "tls",
			gatewayPod + "volumes.tls.secret.secretName":    "mine",
		},
		"resources.limits.memory=2Gi,resources.limits.cpu=2,gateway.resources.limits.memory=512Mi": {
			serverContainer + "resources.limits.memory": "2Gi", serverContainer + "env.GOMEMLIMIT.value": "1800MiB",
			serverContainer + "resources.limits.cpu":     "2",
			gatewayContainer + "resources.limits.memory": "512Mi", gatewayContainer + "env.GOMEMLIMIT.value": "450MiB",
		},
		"nodeSelector.pool=a,tolerations[0].key=b,priorityClassName=c": {
			embeddedPod + "nodeSelector.pool": "a", embeddedPod + "tolerations.0.key": "b", embeddedPod + "priorityClassName": "c",
			storePod + "nodeSelector.pool": "a", storePod + "tolerations.0.key": "b",
		},
		"gateway.nodeSelector.pool=a,gateway.tolerations[0].key=b,gateway.priorityClassName=c": {
			gatewayPod + "nodeSelector.pool": "a", gatewayPod + "tolerations.0.key": "b", gatewayPod + "priorityClassName": "c",
		},
		"allPods.labels.team=a,podLabels.team=b,allPods.annotations.note=$(POD_NAME),gateway.podAnnotations.note=d": {
			serverContainer + "args.--pod-label": "team=a", serverContainer + "args.--pod-annotation": "note=$$(POD_NAME)",
			embedded + "template.metadata.labels.team": "b", embedded + "template.metadata.annotations.note": "$(POD_NAME)",
			gatewaySpec + "template.metadata.labels.team": "a", gatewaySpec + "template.metadata.annotations.note": "d",
			storeSpec + "template.metadata.labels.team": "a", storeSpec + "template.metadata.annotations.note": "$(POD_NAME)",
		},
		"imagePullSecrets[0].name=a": {
			embeddedPod + "imagePullSecrets.a.name": "a", gatewayPod + "imagePullSecrets.a.name": "a", serverContainer + "args.--image-pull-secret": "a",
			storePod + "imagePullSecrets.a.name": "a",
		},
		"classPodKeys={a,b/*},userNamespaces=Never,reserveDisk=true,ignoredWebhooks={c}": {
			serverContainer + "args.--class-pod-keys": "a,b/*", serverContainer + "args.--user-namespaces": "Never",
			serverContainer + "args.--reserve-disk": "", serverContainer + "args.--ignore-webhook": "c",
		},
		"apiServerPorts={7443}": {
			networkPolicy + ".spec.egress.0.ports.4.port": "7443", "NetworkPolicy/sandbox-system/sandbox-gateway.spec.egress.0.ports.4.port": "7443",
			storePolicy + "egress.0.ports.4.port": "7443",
		},
		// As after `helm upgrade --reuse-values` from a release without these.
		"bindAuthenticated=null,allPods=null,monitoring=null,resources=null,podLabels=null,userNamespaces=null," +
			"gateway.ingress=null,gateway.httpRoute=null,gateway.previews=null,gateway.service=null": {},
		"gateway.previews.domain=example.net": {
			serverContainer + "args.--preview-domain": "example.net", gatewayContainer + "args.--preview-domain": "example.net",
		},
		"securePort=443": {
			serverContainer + "args.--secure-port":                       "443",
			serverContainer + "ports.https.containerPort":                "443",
			embeddedPod + "securityContext.sysctls." + sysctl + ".name":  sysctl,
			embeddedPod + "securityContext.sysctls." + sysctl + ".value": "443",
			networkPolicy + ".spec.ingress.0.ports.0.port":               "443",
		},
		"hostNetwork=true": {embeddedPod + "hostNetwork": "true", embeddedPod + "dnsPolicy": "ClusterFirstWithHostNet", podSecurity: "privileged"},
		"etcd.external=true,hostNetwork=true": {
			haPod + "hostNetwork": "true", haPod + "dnsPolicy": "ClusterFirstWithHostNet", podSecurity: "privileged",
			ha + "strategy.rollingUpdate.maxSurge": "0", ha + "strategy.rollingUpdate.maxUnavailable": "1",
		},
		"etcd.external=true,replicas=5,etcd.configMap=a,etcd.clientSecret=b,etcd.port=4001": {
			ha + "replicas": "5",
			haPod + "containers.server.env.ETCD_SERVERS.valueFrom.configMapKeyRef.name": "a",
			haPod + "volumes.etcd-client.secret.secretName":                             "b",
			networkPolicy + "-etcd.spec.egress.0.ports.0.port":                          "4001",
		},
	} {
		manifest := "/install.yaml"
		if strings.HasPrefix(values, "etcd.external") {
			manifest = "/install-ha.yaml"
			values += ",snapshots.enabled=true"
		}
		want := fields(t, read(t, dist+manifest))
		maps.Copy(want, changed)
		if strings.Contains(values, "hostNetwork") { // no selector matches the server then
			delete(want, storePolicy+"ingress.0.from.0.podSelector.matchLabels.app.kubernetes.io/name")
		}
		assert.Equal(t, want, fields(t, render(t, dist, "--set "+values)), values)
	}
}

func TestChart_MountRoles_GiveTheFlag_EvenIfThereAreNone(t *testing.T) {
	dist := packed(t, "")
	want := fields(t, read(t, dist+"/install.yaml"))
	for _, roles := range []string{
		`[]`,
		`[{"minRole":"viewer","mustExist":false,"name":"notes","path":"notes/{user}/{id}"},{"name":"project","path":"shared/{id}"}]`,
	} {
		want[embeddedPod+"containers.server.args.--sandbox-mount-roles"] = roles
		assert.Equal(t, want, fields(t, render(t, dist, "--set-json mountRoles="+roles)), roles)
	}
}

func TestChart_ComponentsOff_OnlyTheyAreMissing(t *testing.T) {
	dist := packed(t, "")
	for overlay, values := range map[string]string{"embedded": "", "ha": ",etcd.external=true"} {
		want, err := kustomize("../../manifests/overlays/" + overlay)
		require.NoError(t, err)
		args := "--set images.server=sandbox-apiserver,images.tools=sandbox-tools,images.egress=sandbox-egress" + values
		assert.Contains(t, objects(t, render(t, dist, args)), "ClusterRoleBinding/omnia-sandboxes:acquire")
		assert.NotContains(t, objects(t, render(t, dist, args+",egressInAllNamespaces=false")), "ClusterRoleBinding/omnia-sandboxes:egress")
		args += ",acquireForServiceAccounts=false,gateway.enabled=false,snapshots.enabled=false"
		assert.Equal(t, objects(t, string(want)), objects(t, render(t, dist, args)))
	}
}

func TestChart_AgentSessions_AddsOnlyTheComponent(t *testing.T) {
	dist := packed(t, "")
	want := read(t, dist+"/install.yaml") + "---\n" + read(t, "../../manifests/components/agent-sessions/rbac.yaml")
	assert.Equal(t, objects(t, want), objects(t, render(t, dist, "--set agentSessions=true")))
}

func TestChart_CRDs_OnlyWithoutOmniaAndNeverPartOfTheRelease(t *testing.T) {
	dist := packed(t, "")
	install := read(t, dist+"/install.yaml")
	got := fields(t, render(t, dist, "--set crds=true"))
	maps.DeleteFunc(got, func(path, _ string) bool { return strings.Contains(path, ".annotations.helm.sh/hook") })
	assert.Equal(t, fields(t, install+"---\n"+read(t, dist+"/omnia-crds.yaml")), got)

	for _, args := range []string{"--no-hooks", "--api-versions omnia.altairalabs.ai/v1alpha1", "--is-upgrade --api-versions omnia.altairalabs.ai/v1"} {
		assert.Equal(t, objects(t, install), objects(t, render(t, dist, "--set crds=true --include-crds "+args)), args)
	}
	for _, crds := range []bool{false, true} {
		out, err := helm(t, dist, fmt.Sprintf("install test --dry-run=client --set crds=%t", crds))
		require.NoError(t, err, out)
		assert.Equal(t, !crds, strings.Contains(out, "This cluster lacks Omnia's CRDs"))
	}
}

// Helm and kubectl leave a field alone only if the manifest does not have it at all.
func TestChart_Upgrade_SetsNeitherCertificateNorCABundle(t *testing.T) {
	got := objects(t, render(t, packed(t, ""), "--is-upgrade"))
	assert.Len(t, got["Secret/sandbox-system/sandbox-apiserver-cert"], 3, "only apiVersion, kind and metadata")
	assert.NotContains(t, got["APIService/v1alpha1.sandbox.omnia"]["spec"], "caBundle")
}

func TestChart_SenselessValues_Refused(t *testing.T) {
	dist := packed(t, "")
	for args, want := range map[string]string{
		"--namespace sandbox-system":                "such as --namespace omnia-sandboxes",
		"--kube-version 1.33.0":                     "requires kubeVersion: >=1.34",
		"--set replicas=2":                          "the embedded etcd allows only one replica",
		"--set replicas=0":                          "'/replicas': minimum",
		"--set etcd.external=true,replicas=20":      "quota allows 20 pods",
		"--set etcd.external=true,storage.size=9Gi": "storage is for the embedded etcd",
		"--set etcd.clientSecret=mine":              "are for an external etcd",
		"--set hostNetwork=true,securePort=443":     "choose a higher securePort",
		"--set hostNetwork=true,securePort=10250":   "belongs to the kubelet",
		"--set hostNetwork=true,agentSessions=true": "set podEndpointCIDRs",
		"--set podEndpointCIDRs={10.0.0.1}":         "'/podEndpointCIDRs/0'",
		"--set securePort=70000":                    "'/securePort': maximum",
		"--set extraArgs={--secure-port=1}":         "use the value securePort",
		"--set storage.size=5GB":                    "'/storage/size'",
		"--set images.tools=":                       "'/images/tools'",
		"--set hostnetwork=true":                    "'hostnetwork' not allowed",
		"--set-string crds=false":                   "want boolean",

		"--set snapshots.replicas=2":              "only one snapshot store may use a volume",
		"--set snapshots.s3.bucket=a":             "snapshots.s3.endpoint is empty",
		"--set snapshots.s3.region=a":             "snapshots.s3.bucket is empty",
		"--set snapshots.s3.endpoint=example.com": "'/snapshots/s3/endpoint'",
		"--set snapshots.extraArgs={--dir=/a}":    "must not have --dir",

		"--set gateway.replicas=0":                   "'/gateway/replicas': minimum",
		"--set gateway.extraArgs={--tls-key-file=x}": "use the value gateway.tlsSecret",
		"--set gateway.extraArgs={--addr=:1}":        "the gateway's ports are fixed",

		"--set resources.limits.memory=512m":                       "resources.limits.memory is 512m: write a size such as 512Mi",
		"--set gateway.resources.requests.memory=64":               "gateway.resources.requests.memory is 64",
		`--set podLabels.app\.kubernetes\.io/name=x`:               "leave it out of podLabels",
		"--set podLabels.tier=1":                                   "want string",
		"--set userNamespaces=false":                               "'/userNamespaces'",
		"--set openShift=true,hostNetwork=true":                    "leave hostNetwork out",
		"--set monitoring.serviceAccount=prometheus":               "write NAMESPACE/NAME",
		"--set gateway.ingress.enabled=true":                       "gateway.ingress.host is empty",
		"--set gateway.ingress.controller=apache":                  "'/gateway/ingress/controller'",
		"--set gateway.previews.tlsSecret=tls":                     "set gateway.previews.domain",
		"--set gateway.previews.domain=*.example.net":              "domain",
		"--set gateway.httpRoute.enabled=true":                     "name a Gateway",
		"--set gateway.ingress.enabled=true,gateway.enabled=false": "set gateway.enabled=true",

		"--set extraArgs={--sandbox-mount-roles=x}":                              "use the value mountRoles",
		`--set-json mountRoles=[{"name":"a"}]`:                                   "missing property 'path'",
		`--set-json mountRoles=[{"name":"a","path":"a/b"}]`:                      "'/mountRoles/0/path'",
		`--set-json mountRoles=[{"name":"session","path":"a/{id}"}]`:             "session is built in",
		`--set-json mountRoles=[{"name":"a","path":"a/{id}","minRole":"admin"}]`: "'/mountRoles/0/minRole'",
	} {
		out, err := helm(t, dist, "template "+args)
		if assert.Error(t, err, args) {
			assert.Contains(t, out, want, args)
		}
	}
}

func TestChart_Logs_AreTheComponentAndTheGatewaysFlag(t *testing.T) {
	dist := packed(t, "")
	overlay := t.TempDir()
	require.NoError(t, os.CopyFS(overlay+"/audit-log", os.DirFS("../../manifests/components/audit-log")))
	write(t, overlay+"/install.yaml", read(t, dist+"/install.yaml"))
	write(t, overlay+"/kustomization.yaml", `{resources: [install.yaml], components: [audit-log], patches: [{
		target: {kind: Deployment, name: sandbox-gateway},
		patch: "- {op: add, path: /spec/template/spec/containers/0/args/-, value: --log-calls}"}]}`)
	want, err := kustomize(overlay)
	require.NoError(t, err)

	got := render(t, dist, "--set monitoring.auditLog=true,monitoring.callLog=true")

	assert.Equal(t, objects(t, string(want)), objects(t, got))
}
