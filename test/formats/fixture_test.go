// Package formats tests that what earlier versions have stored opens in this one, whole. Each folder of testdata was written by the real
// server of one format, and never changes. A new format gets a new folder, from TestRecord.
package formats

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// What every fixture is about. Its namespace has the name of its folder.
const (
	runtimeName = "agent"
	session     = "s"
	handle      = "shell/default"
	project     = "projects/site"
	// browserState is the browser session that was sealed.
	browserState = `{"cookies":[{"name":"id","value":"of a test"}]}`
)

// What the fixtures have from format 3 on.
const (
	// toolsHandle has the tool server. One claim of it runs, and another is suspended.
	toolsHandle      = "tools/default"
	runningSession   = "running"
	suspendedSession = "suspended"
	keyName          = "throwaway"
	// variable is sealed into both claims. variableOf returns its value.
	variable = "GREETING"
)

func variableOf(session string) string { return "sealed for " + session }

// testSeal has sealed the fixtures' browser sessions, variables and tokens, and protects nothing.
var testSeal = keys.Seal([]byte("a test key that protects nothing"))

// fixture is the stored data of one format.
type fixture struct {
	name string
	// etcd has the values by their keys below the group, such as sandboxclaims/<namespace>/<name>. The folder etcd has a file for each.
	etcd map[string][]byte
	surroundings
}

// surroundings is what the stored data refer to outside of etcd. It is in surroundings.yaml.
type surroundings struct {
	RecordedAt time.Time `json:"recordedAt"`
	// Host has Omnia's objects.
	Host []unstructured.Unstructured `json:"host"`
	// Volume has the workspace volume. Git would keep neither its modes and times nor its empty folders.
	Volume []volumeEntry `json:"volume,omitempty"`
	// Credentials are what a caller has kept. They open nothing but the fixture.
	Credentials credentials `json:"throwawayCredentials,omitzero"`
}

type credentials struct {
	// Key is the text of the SandboxKey, which stores only its hash.
	Key string `json:"key"`
	// SandboxToken was issued to that key, for the claim of runningSession.
	SandboxToken string `json:"sandboxToken"`
}

type volumeEntry struct {
	Path     string    `json:"path"`
	Folder   bool      `json:"folder,omitempty"`
	Mode     string    `json:"mode"`
	Modified time.Time `json:"modified"`
	Text     string    `json:"text,omitempty"`
}

func fixtures(t *testing.T) []*fixture {
	folders, err := os.ReadDir("testdata")
	require.NoError(t, err)
	var all []*fixture
	for _, folder := range folders {
		all = append(all, open(t, folder.Name()))
	}
	return all
}

func open(t *testing.T, name string) *fixture {
	t.Helper()
	f := &fixture{name: name, etcd: map[string][]byte{}}
	text, err := os.ReadFile(filepath.Join("testdata", name, "surroundings.yaml"))
	require.NoError(t, err)
	require.NoError(t, yaml.UnmarshalStrict(text, &f.surroundings))
	values := os.DirFS(filepath.Join("testdata", name, "etcd"))
	require.NoError(t, fs.WalkDir(values, ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			f.etcd[strings.TrimSuffix(file, ".json")], err = fs.ReadFile(values, file)
		}
		return err
	}))
	return f
}

// resources returns the resources of which the fixture has objects, sorted.
func (f *fixture) resources() []string {
	found := sets.New[string]()
	for key := range f.etcd {
		resource, _, _ := strings.Cut(key, "/")
		found.Insert(resource)
	}
	return sets.List(found)
}

// stored decodes the objects of a resource.
func stored[T any](t *testing.T, f *fixture, resource string) []T {
	t.Helper()
	var all []T
	for key, value := range f.etcd {
		if strings.HasPrefix(key, resource+"/") {
			var object T
			require.NoError(t, json.Unmarshal(value, &object), key)
			all = append(all, object)
		}
	}
	return all
}

// storedClaim is the claim that a session's handle had when the fixture was written.
func storedClaim(t *testing.T, f *fixture, session, handle string) v1alpha1.SandboxClaim {
	t.Helper()
	for _, claim := range stored[v1alpha1.SandboxClaim](t, f, "sandboxclaims") {
		if claim.Spec.SessionID == session && claim.Spec.Handle == handle {
			return claim
		}
	}
	t.Fatalf("%s has no claim of the session %q and the handle %q", f.name, session, handle)
	return v1alpha1.SandboxClaim{}
}
