package systemtrust

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

func certificate(t testing.TB, name string) []byte {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	return encode(der)
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func TestInstall_ReplacesWhatItHasAdded_AndKeepsTheRest(t *testing.T) {
	first, second := certificate(t, authorityPrefix+"first"), certificate(t, authorityPrefix+"second")
	private, own := certificate(t, "of a Connection"), certificate(t, "of the task")
	for _, layout := range layouts {
		root := t.TempDir()
		image := "# a comment\n" + string(certificate(t, "public"))
		require.NoError(t, write(filepath.Join(root, layout.bundle), []byte(strings.TrimSpace(image))))
		require.NoError(t, os.MkdirAll(filepath.Join(root, layout.hashed), 0o755))
		store := Find(root)
		require.Equal(t, layout.bundle, store.Bundle())
		path := store.at(store.bundle)

		require.NoError(t, store.Install(slices.Concat(first, private), nil))
		assert.Equal(t, image+string(first)+string(private), read(t, path))

		copied := certificate(t, authorityPrefix+"without an anchor")
		require.NoError(t, write(path, slices.Concat([]byte(read(t, path)), own, copied)))
		for range 2 {
			require.NoError(t, store.Install(second, nil))
			assert.Equal(t, image+string(own)+string(second), read(t, path))
			assert.Equal(t, string(second), read(t, store.at(store.anchor(0))))
			assert.NoFileExists(t, store.at(store.anchor(1)))
		}
		for _, folder := range trust.PolicyFolders() {
			var policy struct{ CACertificates [][]byte }
			require.NoError(t, json.Unmarshal([]byte(read(t, store.at(folder, trust.ManagedPolicies, policyFile))), &policy))
			assert.Equal(t, certificatesIn(second), policy.CACertificates)
		}

		require.NoError(t, store.Install(nil, nil))
		assert.Equal(t, image+string(own), read(t, path))
		left, err := exec.Command("find", root, "!", "-type", "d").Output()
		require.NoError(t, err)
		assert.Equal(t, path+"\n", string(left))
	}
}

func TestInstall_WithoutAnchorsOrCertificates_LeavesAnAuthorityThatTheUserHasAdded(t *testing.T) {
	store, byHand := Find(t.TempDir()), certificate(t, authorityPrefix+"first")
	require.NoError(t, write(store.at(store.bundle), byHand))
	require.NoError(t, store.Install(nil, nil))
	assert.Equal(t, string(byHand), read(t, store.at(store.bundle)))
}

func TestInstall_ARootThatTheImageTrustsToo_Stays(t *testing.T) {
	store, corporate := Find(t.TempDir()), certificate(t, "corporate")
	require.NoError(t, write(store.at(store.bundle), corporate))
	require.NoError(t, store.Install(slices.Concat(certificate(t, authorityPrefix+"first"), corporate), nil))
	require.NoError(t, store.Install(nil, nil))
	assert.Equal(t, string(corporate), read(t, store.at(store.bundle)))
}

func TestInstall_AnImageWithoutAStore_HasOneUntilNothingIsAdded(t *testing.T) {
	authority, public, own := certificate(t, authorityPrefix+"first"), certificate(t, "public"), certificate(t, "own")
	store := Find(t.TempDir())
	path := store.at(store.bundle)
	install := func() { require.NoError(t, store.Install(authority, slices.Concat(authority, public))) }
	install()
	assert.Equal(t, certificatesIn(slices.Concat(public, authority)), certificatesIn([]byte(read(t, path))))
	require.NoError(t, store.Install(nil, nil))
	assert.NoFileExists(t, path)

	install()
	require.NoError(t, write(path, append([]byte(read(t, path)), own...)))
	require.NoError(t, store.Install(nil, nil))
	assert.Equal(t, certificatesIn(slices.Concat(public, own)), certificatesIn([]byte(read(t, path))))
}

func TestInstall_AFIFOInPlaceOfTheBundle_IsAnError(t *testing.T) {
	store := Find(t.TempDir())
	require.NoError(t, os.MkdirAll(store.at(store.hashed), 0o755))
	require.NoError(t, syscall.Mkfifo(store.at(store.bundle), 0o644))
	assert.ErrorContains(t, store.Install(certificate(t, "any"), nil), "is not a file")
}

func TestSubjectHash_IsOpenSSLs(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip(err)
	}
	all := certificatesIn(certificate(t, "  Two  Spaces, UPPER Case and Ü "))
	for root := range bundle.Roots() {
		all = append(all, root.Certificate)
	}
	folder := t.TempDir()
	for i, der := range all {
		require.NoError(t, write(filepath.Join(folder, fmt.Sprint(i, ".pem")), encode(der)))
	}
	require.NoError(t, exec.Command("openssl", "rehash", folder).Run())
	for i, der := range all {
		hash, err := subjectHash(der)
		require.NoError(t, err, i)
		assert.FileExists(t, filepath.Join(folder, fmt.Sprintf("%08x.0", hash)), i)
	}
}

// Removing nothing changes nothing, and removing a certificate leaves all others.
func FuzzWithout(f *testing.F) {
	one := certificate(f, "one")
	f.Add(slices.Concat([]byte("-----BEGIN broken\n"), one, certificate(f, "two"), one[:100]))
	f.Fuzz(func(t *testing.T, text []byte) {
		assert.Equal(t, string(text), string(without(text, func([]byte) bool { return false })))
		isOne := func(der []byte) bool { return string(encode(der)) == string(one) }
		assert.Subset(t, certificatesIn(without(text, isOne)), slices.DeleteFunc(certificatesIn(text), isOne))
	})
}
