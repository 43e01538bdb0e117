apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: {{.NodeIP}}
port: {{.Port}}
healthzBindAddress: {{.HealthAddress}}
healthzPort: {{.HealthPort}}
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: true}
  x509: {clientCAFile: {{.PKI}}/ca.crt}
authorization: {mode: Webhook}
tlsCertFile: {{.PKI}}/{{.Certificate}}.crt
tlsPrivateKeyFile: {{.PKI}}/{{.Certificate}}.key
containerRuntimeEndpoint: unix://{{.Containerd}}
# runc without systemd, and on machines that still have cgroup v1.
cgroupDriver: cgroupfs
cgroupRoot: {{.CgroupRoot}}
failCgroupV1: false
failSwapOn: false
maxPods: 250
# Loaded images cannot be pulled again, so none is ever thrown away, and no pod is evicted for a disk that others fill.
imageGCHighThresholdPercent: 100
imageGCLowThresholdPercent: 99
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
# A changed Secret reaches the pods that mount it within 15 seconds. By default the kubelet syncs a running pod, and with it the
# pod's Secrets, every 60 to 90 seconds.
syncFrequency: 10s
# A volume over its limit is found soon. By default the kubelet measures once a minute.
volumeStatsAggPeriod: 10s
{{- if .ManyIDs}}
# The first node has the default of 65536, so that the tests cover both.
userNamespaces: {idsPerPod: 262144}
{{- end}}
{{- if .NameServer}}
clusterDNS: [{{.NameServer}}]
clusterDomain: cluster.local
{{- end}}
# An empty file, because pods must not ask the machine's name server.
resolvConf: {{.ResolvConf}}
podLogsDir: {{.Logs}}
volumePluginDir: {{.VolumePlugins}}
makeIPTablesUtilChains: false
