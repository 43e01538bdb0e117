package framework

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

// These stand for the images that the tasks of an evaluation name, as DebianImage does.
const (
	// AppImage is a small Debian system with sudo and without Python. It has a WORKDIR, an ENV and a file in /tmp.
	AppImage = "sandbox.omnia/tasks/app:dev"
	// ReportsImage is DebianImage with another layer, a WORKDIR, an ENV and a USER.
	ReportsImage = "sandbox.omnia/tasks/reports:dev"
)

var appSystem = image.System{
	Reference: AppImage,
	Packages:  []string{"ca-certificates", "curl", "procps", "sudo"},
	Setup: `useradd --uid 1001 --create-home --shell /bin/bash agent
		mkdir -p /app /opt/app/bin
		printf '#!/bin/sh\necho hello from the image\n' >/opt/app/bin/hello
		chmod 755 /opt/app/bin/hello
		` + useMockMirror,
}

// layerScript runs the script $2 in an empty folder, and writes the files that it created to the archive $1.
const layerScript = `dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"
umask 022
sh -ec "$2"
tar --create --numeric-owner --file "$1" *`

// extension is an image that has one layer more than a system.
type extension struct {
	reference string
	base      image.System
	// files is a script that creates the layer's files in the current folder.
	files    string
	defaults image.Defaults
}

var taskImages = []extension{
	{
		reference: AppImage,
		base:      appSystem,
		// mmdebstrap empties /tmp, so the system itself cannot have this file.
		files:    "mkdir --mode=1777 tmp; echo kept >tmp/from-image",
		defaults: image.Defaults{Programs: "/opt/app/bin", Env: []string{"APP_MODE=test"}, WorkDir: "/app"},
	},
	{
		reference: ReportsImage,
		base:      debianSystem,
		files:     `mkdir reports; printf 'north,291\nsouth,302\n' >reports/sales.csv; chown -R 1000:1000 reports`,
		defaults:  image.Defaults{Env: []string{"REPORT_YEAR=2024"}, WorkDir: "/reports", User: "app"},
	},
}

// LoadTaskImages loads DebianImage, AppImage and ReportsImage on the real node. The first time it builds them, which
// needs the network and takes minutes.
func (c *Cluster) LoadTaskImages(ctx context.Context) error {
	files, err := c.BuildTaskImages(ctx)
	if err != nil {
		return err
	}
	return c.launcher(ctx, append([]string{"load"}, files...)...)
}

// BuildTaskImages returns the tarballs that LoadTaskImages loads. It needs no cluster.
func (c *Cluster) BuildTaskImages(ctx context.Context) ([]string, error) {
	files := []string{c.systemFile(debianSystem)} // built as the base of ReportsImage
	for _, e := range taskImages {
		file, err := c.buildExtension(ctx, e)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// BuildServers returns the tarball of a Debian system with nginx and PostgreSQL. The first time needs the network.
func (c *Cluster) BuildServers(ctx context.Context) (string, error) {
	return c.buildSystem(ctx, image.System{
		Reference: "sandbox.omnia/tasks/servers:dev",
		Packages:  []string{"nginx", "postgresql"},
		Setup:     "ln -s /usr/lib/postgresql/*/bin/* /usr/local/bin; ln -sf /dev/stdout /var/log/nginx/access.log",
	})
}

// BuildMachine is BuildServers for a system with the usual tools of tasks, and with CPython's own tests.
func (c *Cluster) BuildMachine(ctx context.Context) (string, error) {
	const packages = `acl attr bind9-host ca-certificates cpio curl dnsmasq-base expect gcc git iproute2 iputils-ping
		libc6-dev libcap2-bin make netbase netcat-openbsd nginx openssh-server postgresql procps python3 python3-venv rsync
		rsyslog strace sudo supervisor unzip wget xz-utils zip ?name(^libpython3.*-testsuite$)`
	return c.buildSystem(ctx, image.System{
		Reference: "sandbox.omnia/tasks/machine:dev",
		Packages:  strings.Fields(packages),
		Setup:     "useradd --create-home --shell /bin/bash alice; useradd --create-home bob\n" + useMockMirror,
	})
}

func (c *Cluster) buildExtension(ctx context.Context, e extension) (string, error) {
	base, err := c.buildSystem(ctx, e.base)
	if err != nil {
		return "", err
	}
	file := c.Info.Bin(fmt.Sprintf("task-%.4x.tar", sha256.Sum256(fmt.Append(nil, e))))
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	layer := file + ".layer"
	defer func() { _ = os.Remove(layer) }()
	if err := runScript(ctx, layerScript, layer, e.files); err != nil {
		return "", err
	}
	return file, image.WriteExtended(file, e.reference, base, layer, e.defaults)
}

// ServeMirror has the Tracker answer for doubles.PackagesHost with real Debian packages, which it downloads the first
// time. It returns a file in dir that has the host's certificate authority.
func (c *Cluster) ServeMirror(ctx context.Context, t *Tracker, dir string) (caFile string, _ error) {
	mirror, err := doubles.NewMirror(ctx, filepath.Join(c.Root, "bin"))
	if err != nil {
		return "", err
	}
	t.Handle(doubles.PackagesHost, mirror)
	caFile = filepath.Join(dir, "ca.crt")
	return caFile, os.WriteFile(caFile, []byte(t.CABundle), 0o600)
}
