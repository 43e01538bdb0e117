package main

import (
	"errors"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// load imports image tarballs on every real node.
func load(l layout, p *progress, tarballs []string) error {
	have, err := info.Load(l.dir())
	if err != nil {
		return err
	}
	if !have.RealNode {
		return errors.New("the cluster has no real node to load images on: run `go run ./hack/cluster up`")
	}
	c := startedCluster(l, p, have)
	for _, tarball := range tarballs {
		if err := p.step(filepath.Base(tarball), func() error { return c.loadImage(tarball) }); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) loadImage(tarball string) error {
	for _, n := range c.nodes() {
		if err := n.importImage(tarball); err != nil {
			return err
		}
	}
	return nil
}
