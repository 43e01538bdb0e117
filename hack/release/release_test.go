package main

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

func shell(t *testing.T, folder, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = folder
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// tinySource returns the options for a repository with the real manifests, whose programs only print their version.
func tinySource(t *testing.T) options {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root+"/manifests", os.DirFS("../../manifests")))
	require.NoError(t, os.CopyFS(root+"/internal/lib/version", os.DirFS("../../internal/lib/version")))
	copyClients(t, root)
	write(t, root+"/LICENSE", "the license\n")
	write(t, root+"/go.mod", "module "+module+"\ngo 1.26\n")
	for _, program := range []string{server, tools, egress, gateway, plugin} {
		write(t, root+"/cmd/"+program+"/main.go", `package main; import "`+module+`/internal/lib/version"; func main() { println(version.Version) }`)
	}
	return options{root: root, version: "v0.2.0", platforms: "linux/" + runtime.GOARCH}
}

// packed returns the folder of a release for all platforms. Its programs are text files, so nothing is compiled.
func packed(t *testing.T, registry string) string {
	t.Helper()
	r, err := options{root: "../..", version: "v0.2.0", registry: registry}.complete()
	require.NoError(t, err)
	r.work = t.TempDir()
	for _, p := range r.platforms {
		for _, program := range []string{server, tools, egress, gateway, plugin} {
			write(t, r.binary(program, p), program+" "+p.os+" "+p.arch)
		}
	}
	require.NoError(t, r.pack(t.Context()))
	return r.output(".")
}

func TestRun_SameSourceInAnotherFolderAndEnvironment_SameBytes(t *testing.T) {
	first, second := tinySource(t), tinySource(t)
	require.NoError(t, run(t.Context(), first, io.Discard))
	t.Setenv("GOFLAGS", "-tags=other")
	second.dist = t.TempDir()
	require.NoError(t, run(t.Context(), second, io.Discard))
	shell(t, second.dist, "sha256sum --check --strict SHA256SUMS; diff -r . "+first.root+"/dist")
}

func TestRun_EarlierRelease_ReplacedOnlyByACompleteOne(t *testing.T) {
	o := tinySource(t)
	require.NoError(t, run(t.Context(), o, io.Discard))
	o.version = "v0.3.0-rc.1"
	require.NoError(t, run(t.Context(), o, io.Discard))
	o.version = "v0.4.0"
	write(t, o.root+"/cmd/sandbox-tools/main.go", "broken")
	require.ErrorContains(t, run(t.Context(), o, io.Discard), "compiling ./cmd/sandbox-tools")

	assert.NotContains(t, shell(t, o.root, "ls -A"), ".release-")
	assert.Equal(t, "omnia-sandboxes-0.3.0-rc.1.tgz\nv0.3.0-rc.1\nthe license\n",
		shell(t, o.root+"/dist", "ls *.tgz; tar xzf kubectl-sandbox_*; ./kubectl-sandbox; cat LICENSE"))
}

func TestReplace_NotAnEarlierRelease_RefusedAndKept(t *testing.T) {
	for situation, tt := range map[string]struct{ script, want string }{
		"no checksums":              {"rm dist/SHA256SUMS", "neither empty nor an earlier release"},
		"another project's release": {"cd dist; rm -r images npm *.krew.yaml SHA256SUMS; sha256sum * >SHA256SUMS", "neither empty nor an earlier release"},
		"a file was added":          {"echo >dist/images/mine", "images/mine was added or changed"},
		"a file was edited":         {"echo >>dist/install.yaml", "install.yaml was added or changed"},
		"a link":                    {"mv dist other; ln -s other dist", "is a file or a link"},
	} {
		t.Run(situation, func(t *testing.T) {
			dist := packed(t, "")
			shell(t, filepath.Dir(dist), tt.script)
			assert.ErrorContains(t, replace(dist, t.TempDir()), tt.want)
			assert.FileExists(t, dist+"/install.yaml")
		})
	}
}

func TestRun_WrongOptions_RefusedBeforeCompiling(t *testing.T) {
	root := t.TempDir()
	write(t, root+"/LICENSE", "")
	for want, o := range map[string]options{
		`VERSION "0.2.0"`:              {version: "0.2.0"},
		`VERSION "v0.2"`:               {version: "v0.2"},
		`VERSION "v0.2.0+1"`:           {version: "v0.2.0+1"},
		`REGISTRY "omnia"`:             {version: "v0.2.0", registry: "omnia"},
		`REGISTRY "https://a.example"`: {version: "v0.2.0", registry: "https://a.example"},
		`unknown platform "linux"`:     {version: "v0.2.0", platforms: "linux"},
		"no platform for the images":   {version: "v0.2.0", platforms: "darwin/arm64"},
		"give another DIST":            {version: "v0.2.0", dist: "."},
	} {
		o.root = root
		assert.ErrorContains(t, run(t.Context(), o, io.Discard), want)
	}
}

func TestPack_Plugin_KrewFindsEachPlatformsProgram(t *testing.T) {
	dist := packed(t, "")
	krew := fields(t, read(t, dist+"/sandbox.krew.yaml"))
	for _, i := range "012345" {
		field := func(name string) string { return krew["Plugin/sandbox.spec.platforms."+string(i)+"."+name] }
		download, system := filepath.Base(field("uri")), field("selector.matchLabels.os")
		assert.Contains(t, read(t, dist+"/SHA256SUMS"), field("sha256")+"  "+download)
		assert.Equal(t, system == "windows", strings.HasSuffix(field("bin"), ".exe"))
		assert.Equal(t, plugin+" "+system+" "+field("selector.matchLabels.arch"), shell(t, dist, "tar xzf "+download+"; cat "+field("bin")))
	}
	write(t, dist+"/kubectl", "#!/bin/sh\nprintf '[%s]' \"$@\"")
	assert.Equal(t, "[sandbox][__complete][why][]", shell(t, dist, `chmod +x kubectl; PATH=$PWD kubectl_complete-sandbox why ""`))
}

func TestPack_Registry_ManifestsNameTheIndexOfBothArchitectures(t *testing.T) {
	dist := packed(t, "registry.example/omnia/")
	oci, err := layout.ImageIndexFromPath(dist + "/images/oci")
	require.NoError(t, err)
	require.NoError(t, validate.Index(oci))
	programs, err := oci.IndexManifest()
	require.NoError(t, err)
	var found []string
	for _, entry := range programs.Manifests {
		program := entry.Annotations[refName]
		tag, err := name.NewTag("registry.example/omnia/" + program + ":v0.2.0")
		require.NoError(t, err)
		for _, manifest := range []string{"/install.yaml", "/install-ha.yaml"} {
			assert.Contains(t, read(t, dist+manifest), "image: "+tag.String()+"@"+entry.Digest.String()+"\n")
		}
		index, err := oci.ImageIndex(entry.Digest)
		require.NoError(t, err)
		images, err := index.IndexManifest()
		require.NoError(t, err)
		for _, image := range images.Manifests {
			assert.Empty(t, image.ArtifactType)
			archived, err := tarball.ImageFromPath(dist+"/images/"+program+"-"+image.Platform.Architecture+".tar", &tag)
			require.NoError(t, err)
			config, err := archived.ConfigFile()
			require.NoError(t, err)
			found = append(found, config.Config.Entrypoint[0]+" "+config.Architecture)
		}
	}
	assert.Equal(t, []string{
		"/sandbox-apiserver amd64", "/sandbox-apiserver arm64", "/sandbox-tools amd64", "/sandbox-tools arm64",
		"/sandbox-egress amd64", "/sandbox-egress arm64", "/sandbox-gateway amd64", "/sandbox-gateway arm64",
	}, found)
}

func TestManifests_NoRegistry_NameAllImagesByTag(t *testing.T) {
	local, err := kustomize("../../manifests/overlays/local")
	require.NoError(t, err)
	for tag, manifest := range map[string]string{"dev": string(local), "v0.2.0": read(t, packed(t, "")+"/install.yaml")} {
		got := fields(t, manifest)
		assert.Equal(t, "sandbox.omnia/sandbox-apiserver:"+tag, got[embeddedPod+"containers.server.image"])
		assert.Equal(t, "sandbox.omnia/sandbox-apiserver:"+tag, got[storeContainer+"image"])
		assert.Equal(t, "sandbox.omnia/sandbox-tools:"+tag, got[toolsAnnotation])
		assert.Equal(t, "sandbox.omnia/sandbox-egress:"+tag, got[egressAnnotation])
		assert.Equal(t, "sandbox.omnia/sandbox-gateway:"+tag, got[gatewayContainer+"image"])
	}
}

func TestRun_Push_TheRegistryHasTheDigestsOfTheManifests(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	o := tinySource(t)
	o.push = true
	require.ErrorContains(t, run(t.Context(), o, io.Discard), "PUSH is set without REGISTRY")

	o.registry = server.Listener.Addr().String() + "/omnia"
	require.NoError(t, run(t.Context(), o, io.Discard))
	for _, program := range imagePrograms {
		tag, err := name.NewTag(o.registry + "/" + program + ":v0.2.0")
		require.NoError(t, err)
		pushed, err := remote.Head(tag)
		require.NoError(t, err)
		assert.Contains(t, read(t, o.root+"/dist/install.yaml"), tag.String()+"@"+pushed.Digest.String())
	}
}

func TestOptions_WithoutVersion_TakeThatOfTheSource(t *testing.T) {
	o := tinySource(t)
	o.version = ""
	write(t, o.root+"/"+versionFile, "1.2.3\n")
	r, err := o.complete()
	require.NoError(t, err)
	assert.Equal(t, "v1.2.3", r.version)
}
