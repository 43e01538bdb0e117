package framework

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

// ClientsImage has many network clients: Debian's, and conda-forge's Maven, Node and urllib3 below /opt.
const ClientsImage = "sandbox.omnia/http-clients:dev"

var clientsSystem = image.System{
	Reference: ClientsImage,
	Packages: []string{
		"bind9-dnsutils", "ca-certificates", "chromium", "curl", "default-jdk-headless", "git", "haproxy", "nginx",
		"nmap", "openssh-client", "openssh-server", "openssl", "php-cli", "php-curl", "postgresql", "python3",
		"python3-aiohttp", "python3-requests", "python3-urllib3", "sudo", "wget",
	},
}

// packClients writes the environments $2 to $5 into the archive $1.
const packClients = `tar -cf "$1" --owner=0 --group=0 -C "$2" opt/maven
tar -rf "$1" --owner=0 --group=0 -C "$3" --transform='s,^,opt/node20/,S' --exclude=node_modules bin lib
tar -rf "$1" --owner=0 --group=0 -C "$4" --transform='s,^,opt/node22/,S' --exclude=node_modules bin lib
tar -rf "$1" --owner=0 --group=0 -C "$5/lib/python3.12/site-packages" --transform='s,^,opt/python/,S' urllib3`

// LoadClientsImage loads ClientsImage on the real node. The first time it builds the image, which takes minutes.
func (c *Cluster) LoadClientsImage(ctx context.Context) error {
	var prefixes []string
	for _, packages := range [][]string{
		{"--no-deps", "maven=3.9"}, {"nodejs=20"}, {"nodejs=22"}, {"python=3.12", "urllib3=2"},
	} {
		prefix, err := c.condaEnvironment(ctx, packages...)
		if err != nil {
			return err
		}
		prefixes = append(prefixes, prefix)
	}
	base, err := c.buildSystem(ctx, clientsSystem)
	if err != nil {
		return err
	}
	file := c.Info.Bin(fmt.Sprintf("clients-%.4x.tar", sha256.Sum256(fmt.Append(nil, base, prefixes, packClients))))
	if _, err := os.Stat(file); err != nil {
		layer := file + ".layer"
		defer func() { _ = os.Remove(layer) }()
		if err := runScript(ctx, packClients, append([]string{layer}, prefixes...)...); err != nil {
			return err
		}
		err := image.WriteExtended(file, ClientsImage, base, layer, image.Defaults{Programs: "/opt/maven/bin"})
		if err != nil {
			return err
		}
	}
	return c.launcher(ctx, "load", file)
}
