// Package server tests that what earlier servers have stored beside the API's objects opens in this one. It needs no
// cluster. Never regenerate the files in testdata:
//
//   - Commit 93000ef, with etcd 3.7.0, wrote format-1-folder.tar.gz and format-1.snapshot. Both have the objects of
//     ../testdata/format-1.
//   - The store's guard and the key store of commit f463fdf wrote what format-2.yaml has.
package server

import (
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/storeguard"
)

// prefix is the default of --etcd-prefix.
const prefix = "/registry/sandbox.omnia"

// newFolder returns a folder for the embedded etcd. The path of t.TempDir is too long for etcd's socket.
func newFolder(t *testing.T) string {
	folder, err := os.MkdirTemp("", "etcd-") //nolint:usetesting // see above
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(folder)) })
	return folder
}

func startEtcd(t *testing.T, folder string) *clientv3.Client {
	server, err := etcd.Start(t.Context(), etcd.Config{Dir: folder})
	require.NoError(t, err)
	t.Cleanup(server.Stop)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{server.Endpoint()}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, client.Close()) })
	return client
}

func assertHasObjectsOfFormat1(t *testing.T, client *clientv3.Client) {
	objects := os.DirFS("../testdata/format-1/etcd")
	want := map[string]string{}
	err := fs.WalkDir(objects, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		value, err := fs.ReadFile(objects, file)
		want[prefix+"/sandbox.omnia/"+strings.TrimSuffix(file, ".json")] = string(value)
		return err
	})
	require.NoError(t, err)
	require.NotEmpty(t, want)

	all, err := client.Get(t.Context(), prefix, clientv3.WithPrefix())
	require.NoError(t, err)
	got := map[string]string{}
	for _, entry := range all.Kvs {
		got[string(entry.Key)] = string(entry.Value)
	}
	assert.Equal(t, want, got)
}

func TestEmbeddedEtcd_OnTheFolderOfFormat1_HasAllObjects(t *testing.T) {
	folder := newFolder(t)
	unpack := exec.CommandContext(t.Context(), "tar", "-xzf", "testdata/format-1-folder.tar.gz", "-C", folder)
	out, err := unpack.CombinedOutput()
	require.NoError(t, err, "%s", out)

	assertHasObjectsOfFormat1(t, startEtcd(t, folder))
}

func TestEmbeddedEtcd_RestoredFromASnapshotOfFormat1_HasAllObjects(t *testing.T) {
	folder := newFolder(t)
	snapshot, err := os.Open("testdata/format-1.snapshot")
	require.NoError(t, err)
	defer func() { _ = snapshot.Close() }()

	_, err = etcd.Restore(t.Context(), etcd.RestoreConfig{Dir: folder, Clock: clock.RealClock{}}, snapshot)

	require.NoError(t, err)
	assertHasObjectsOfFormat1(t, startEtcd(t, folder))
}

// firstStart is what a server stores when it first starts.
type firstStart struct {
	// Etcd and ConfigMap have the store's mark.
	Etcd      map[string]string `json:"etcd"`
	ConfigMap *corev1.ConfigMap `json:"configMap"`
	// Secret has the server's keys, which protect nothing. That server knew them by SealID and SignerID.
	Secret   *corev1.Secret `json:"throwawaySecret"`
	SealID   string         `json:"sealID"`
	SignerID string         `json:"signerID"`
}

func readFormat2(t *testing.T) firstStart {
	text, err := os.ReadFile("testdata/format-2.yaml")
	require.NoError(t, err)
	var stored firstStart
	require.NoError(t, yaml.UnmarshalStrict(text, &stored))
	return stored
}

func TestStoreGuard_WithTheMarkOfFormat2_ServesOnlyItsStore(t *testing.T) {
	stored := readFormat2(t)
	client := startEtcd(t, newFolder(t))
	config := storeguard.Config{
		Etcd:      storagebackend.TransportConfig{ServerList: client.Endpoints()},
		Prefix:    prefix,
		Host:      fake.NewClientset(stored.ConfigMap),
		Namespace: stored.ConfigMap.Namespace,
		Clock:     clock.RealClock{},
	}
	_, err := storeguard.Open(t.Context(), config)
	require.ErrorContains(t, err, string(storeguard.ReasonEmpty))

	for key, value := range stored.Etcd {
		_, err := client.Put(t.Context(), key, value)
		require.NoError(t, err)
	}
	_, err = storeguard.Open(t.Context(), config)
	assert.NoError(t, err)
}

func TestKeyStore_WithTheSecretOfFormat2_HasItsKeys(t *testing.T) {
	stored := readFormat2(t)
	secrets := fake.NewClientset(stored.Secret).CoreV1().Secrets(stored.Secret.Namespace)

	store, err := keystore.Open(t.Context(), secrets)

	require.NoError(t, err)
	assert.Equal(t, stored.SealID, store.Ring().Newest().ID())
	assert.NotNil(t, store.Signers().Public(stored.SignerID))
}
