// Package install is the part of `make install` that reads and changes the user's cluster. It works through kubectl,
// Helm and our plugin, so it supports every way of logging in that they do.
package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/distribution/reference"
	"sigs.k8s.io/yaml"
)

const (
	systemNamespace = "sandbox-system"
	// helmRelease is also the namespace of Helm's records.
	helmRelease = "omnia-sandboxes"
	// manager marks the Helm release and the CRDs that this package has created.
	manager      = "omnia-make-install"
	releaseLabel = "sandbox.omnia/installed-by=" + manager
)

// Options are what the user has chosen. Errors name them as the Makefile does.
type Options struct {
	// Root is the checkout.
	Root    string
	Context string
	// RegistryHost is empty if the images are loaded into kind.
	RegistryHost           string
	PullUser, PullPassword string
	// Values is a file of chart values, absolute or relative to Root.
	Values string
	// Image is that of the first sandbox.
	Image string
}

func (o Options) validate() error {
	switch {
	case o.Context == "":
		return errors.New("CONTEXT is not set: name the cluster, as in make install CONTEXT=kind-kind. " +
			"kubectl config get-contexts lists the names")
	case (o.PullUser == "") != (o.PullPassword == ""):
		return errors.New("only one of PULL_USER and PULL_PASSWORD is set: set both, or neither")
	case o.PullUser != "" && o.RegistryHost == "":
		return errors.New("PULL_USER is set without REGISTRY: set that too")
	}
	if _, err := reference.ParseNormalizedNamed(o.Image); o.Image != "" && err != nil {
		return fmt.Errorf("IMAGE is %q: %w: write a name such as python:3.15-slim", o.Image, err)
	}
	return nil
}

// Cluster is the target of one installation.
type Cluster struct {
	options Options
	out     io.Writer
	nodes   []node
	// upgrade is true if make install already manages an installation in the cluster.
	upgrade bool
	// chosen are those of the user's values that doctor must know.
	chosen struct {
		Storage struct{ ClassName string }
		AllPods struct{ Labels map[string]string }
	}
	// values are set by the installer. The user's take precedence.
	values map[string]any
}

type metadata struct {
	Name          string
	Annotations   map[string]string
	ManagedFields []struct {
		Manager  string
		FieldsV1 map[string]any
	}
}

type object struct {
	Kind     string
	Metadata metadata
}

type node struct {
	Spec   struct{ ProviderID string }
	Status struct {
		NodeInfo struct{ OperatingSystem, Architecture string }
	}
}

// Inspect returns the cluster if the options allow an installation into it. It changes nothing.
func Inspect(ctx context.Context, o Options, out io.Writer) (*Cluster, error) {
	c := &Cluster{options: o, out: out, values: map[string]any{}}
	if err := errors.Join(o.validate(), c.readValues()); err != nil {
		return nil, err
	}
	var nodes struct{ Items []node }
	if err := c.get(ctx, &nodes, "nodes"); err != nil {
		return nil, fmt.Errorf("CONTEXT %q must be a cluster that you administer with kubectl: %w", o.Context, err)
	}
	c.nodes = nodes.Items
	if err := c.findInstallation(ctx); err != nil {
		return nil, err
	}
	if o.RegistryHost == "" {
		return c, c.checkKind()
	}
	return c, nil
}

func (c *Cluster) readValues() error {
	if c.options.Values == "" {
		return nil
	}
	if !filepath.IsAbs(c.options.Values) {
		c.options.Values = filepath.Join(c.options.Root, c.options.Values)
	}
	content, err := os.ReadFile(c.options.Values)
	if err == nil {
		err = yaml.Unmarshal(content, &c.chosen)
	}
	if err != nil {
		return fmt.Errorf("VALUES must be a YAML file with values from docs/reference/chart.md: %w", err)
	}
	return nil
}

// findInstallation refuses an installation that was made in another way, because its settings would be lost.
func (c *Cluster) findInstallation(ctx context.Context) error {
	var records, parts struct{ Items []object }
	err := errors.Join(
		c.get(ctx, &records, "secrets", "--namespace="+helmRelease, "--selector="+releaseLabel),
		c.get(ctx, &parts, "namespace/"+systemNamespace, "apiservice/v1alpha1.sandbox.omnia"))
	if err != nil {
		return err
	}
	for _, part := range parts.Items {
		if len(records.Items) == 0 || part.Metadata.Annotations["meta.helm.sh/release-namespace"] != helmRelease {
			return fmt.Errorf("%s %s exists, and make install did not create it, so nothing was changed: "+
				"upgrade that installation in the way that it was made, or remove it first (docs/operate/upgrade.md)",
				part.Kind, part.Metadata.Name)
		}
	}
	c.upgrade = len(parts.Items) > 0
	return nil
}

// Platforms returns those of the Linux nodes, such as linux/amd64.
func (c *Cluster) Platforms() []string {
	var platforms []string
	for _, n := range c.nodes {
		if info := n.Status.NodeInfo; info.OperatingSystem == "linux" {
			platforms = append(platforms, "linux/"+info.Architecture)
		}
	}
	slices.Sort(platforms)
	return slices.Compact(platforms)
}
