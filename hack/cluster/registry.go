package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/crypto/bcrypt"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// registryProgram is also the name of its Debian package and of its certificate.
const registryProgram = "docker-registry"

// registryHost is not on loopback, where containerd would accept any certificate.
func (c *cluster) registryHost() string { return fmt.Sprintf("%s:%d", c.nodeIP, registryPort) }

func (c *cluster) registry() component {
	return component{
		name:  registryProgram,
		args:  []string{"serve", c.config("registry.yaml")},
		ready: c.healthy("https://"+c.registryHost(), clusterCA, ""),
	}
}

// startRegistry starts an empty registry with a new password.
func (c *cluster) startRegistry(ctx context.Context) error {
	password := []byte(rand.Text())
	hash, err := bcrypt.GenerateFromPassword(password, bcrypt.MinCost) // every request pays this cost
	if err != nil {
		return err
	}
	users := c.config("registry.htpasswd")
	err = errors.Join(
		c.trustRegistry(),
		os.WriteFile(c.pki(info.RegistryPassword), password, 0o600),
		os.WriteFile(users, fmt.Appendf(nil, "%s:%s\n", info.RegistryUser, hash), 0o600),
		c.writeConfig("registry.yaml", map[string]string{
			"Root":        c.state("registry"),
			"Address":     c.registryHost(),
			"Certificate": c.pki(registryProgram),
			"Users":       users,
		}))
	if err != nil {
		return err
	}
	return c.startAndAwait(ctx, c.registry())
}

// trustRegistry makes containerd accept the registry's certificate, on every node.
func (c *cluster) trustRegistry() error {
	folder := c.dir(info.RegistryHosts, c.registryHost())
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	return os.Symlink(c.pki(clusterCA+".crt"), filepath.Join(folder, "ca.crt"))
}
