package main

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const onS3 = "snapshots.s3.bucket=archives,snapshots.s3.endpoint="

func TestChart_SnapshotStore_NeverWaitsForAVolumeThatNobodyAskedFor(t *testing.T) {
	dist := packed(t, "")
	for values, want := range map[string]struct{ store, volume bool }{
		"etcd.external=true":                                     {},
		"etcd.external=true,snapshots.className=slow":            {store: true, volume: true},
		"etcd.external=true," + onS3 + "https://s3.example":      {store: true},
		"snapshots.enabled=false," + onS3 + "https://s3.example": {},
		// As after `helm upgrade --reuse-values` from a release without snapshots, which also keeps the earlier image.
		"snapshots=null": {},
		"snapshots.enabled=true,snapshots.s3=null,snapshots.size=null,snapshots.replicas=null,snapshots.extraArgs=null," +
			"snapshots.resources=null,snapshots.podLabels=null,snapshots.nodeSelector=null": {store: true, volume: true},
	} {
		got := fields(t, render(t, dist, "--set "+values))
		assert.Equal(t, want.store, got[storeSpec+"replicas"] == "1", values)
		assert.Equal(t, want.store, got["Service/sandbox-system/sandbox-snapshot-store.kind"] != "", values)
		assert.Equal(t, want.volume, got[storeVolume+".metadata.annotations.helm.sh/resource-policy"] == "keep", values)
	}
}

func TestChart_SnapshotsOnS3_ReplaceTheVolume(t *testing.T) {
	const account = "ServiceAccount/sandbox-system/sandbox-snapshot-store"
	dist := packed(t, "")
	for values, changed := range map[string]map[string]string{
		"https://s3.example,snapshots.replicas=2,snapshots.serviceAccountAnnotations.role=a,snapshots.s3.region=b": {
			storeContainer + "args.--s3-endpoint":  "https://s3.example",
			storeContainer + "args.--s3-region":    "b",
			storePolicy + "egress.3.ports.0.port":  "443",
			storeSpec + "replicas":                 "2",
			account + ".metadata.annotations.role": "a",
		},
		"http://s3.example,snapshots.s3.podPort=9000,snapshots.s3.prefix=a,snapshots.s3.credentialsSecret=b": {
			storeContainer + "args.--s3-endpoint":       "http://s3.example",
			storeContainer + "args.--s3-prefix":         "a",
			storeContainer + "envFrom.0.secretRef.name": "b",
			storePolicy + "egress.3.ports.0.port":       "80",
			storePolicy + "egress.3.ports.1.port":       "9000",
		},
		"https://s3.example:8333,snapshots.s3.caConfigMap=a": {
			storeContainer + "args.--s3-endpoint":           "https://s3.example:8333",
			storeContainer + "env.SSL_CERT_FILE.name":       "SSL_CERT_FILE",
			storeContainer + "env.SSL_CERT_FILE.value":      "/s3-ca/ca.crt",
			storeContainer + "volumeMounts.s3-ca.name":      "s3-ca",
			storeContainer + "volumeMounts.s3-ca.mountPath": "/s3-ca",
			storePod + "volumes.s3-ca.name":                 "s3-ca",
			storePod + "volumes.s3-ca.configMap.name":       "a",
			storePolicy + "egress.3.ports.0.port":           "8333",
		},
	} {
		want := fields(t, read(t, dist+"/install.yaml"))
		maps.DeleteFunc(want, func(path, _ string) bool {
			return strings.HasPrefix(path, storeVolume) || strings.Contains(path, ".archives.")
		})
		delete(want, storeContainer+"args.--dir")
		want[storeContainer+"args.--s3-bucket"] = "archives"
		want[storeSpec+"strategy.type"] = "RollingUpdate"
		maps.Copy(want, changed)
		assert.Equal(t, want, fields(t, render(t, dist, "--set "+onS3+values)), values)
	}
}
