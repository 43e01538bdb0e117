package framework

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// ToolsImage is the image of the init container prepare and of workspace pods. It is the default of a server that tests build.
	ToolsImage = "sandbox.omnia/sandbox-tools:dev"
	// EgressImage is the image of egress proxies, and that server's default too.
	EgressImage = "sandbox.omnia/sandbox-egress:dev"
	// GatewayImage is the image of the gateway that the local overlay runs.
	GatewayImage = "sandbox.omnia/sandbox-gateway:dev"
	// SessionImage is the image of manifests/samples/session.
	SessionImage = "sandbox.omnia/sample-session:dev"
	// BusyboxImage stands for any public image: it has a shell and nothing of ours. LoadBusyboxImage builds and loads it.
	BusyboxImage = "sandbox.omnia/busybox:dev"

	// imageBusybox is where images have busybox.
	imageBusybox = "/busybox"
)

// Object is any Kubernetes object.
type Object = client.Object

// LoadSampleImages builds the sample sandbox, the sample agent, SessionImage, ToolsImage and EgressImage, and loads them on the real node.
func (c *Cluster) LoadSampleImages(ctx context.Context) error {
	busybox, links, err := c.busybox(ctx)
	if err != nil {
		return err
	}
	files := map[string]string{imageBusybox: busybox, "/bin/dial": filepath.Join(c.Root, "test/images/sandbox/dial")}
	return c.LoadImages(ctx, map[string]image.Spec{
		"./test/images/sandbox": {Reference: SandboxImage, Files: files, Links: links},
		"./test/images/session": {Reference: SessionImage},
		"./test/images/agent":   {Reference: AgentImage},
		"./cmd/sandbox-tools":   image.Tools(ToolsImage),
		"./cmd/sandbox-egress":  {Reference: EgressImage},
	})
}

// LoadToolImages builds ToolsImage and BusyboxImage and loads both on the real node.
func (c *Cluster) LoadToolImages(ctx context.Context) error {
	if err := c.LoadBusyboxImage(ctx); err != nil {
		return err
	}
	return c.LoadImages(ctx, map[string]image.Spec{"./cmd/sandbox-tools": image.Tools(ToolsImage)})
}

// LoadBusyboxImage builds BusyboxImage and loads it on the real node.
func (c *Cluster) LoadBusyboxImage(ctx context.Context) error {
	return c.loadBusybox(ctx, BusyboxImage, nil)
}

// NamedImages are BusyboxImage with their own name in the variable IMAGE.
var NamedImages = []string{"sandbox.omnia/named:a", "sandbox.omnia/named:b", "sandbox.omnia/named:c"}

// LoadNamedImages loads those on the real node, and then calls LoadToolImages.
func (c *Cluster) LoadNamedImages(ctx context.Context) error {
	for _, name := range NamedImages {
		if err := c.loadBusybox(ctx, name, nil, "IMAGE="+name); err != nil {
			return err
		}
	}
	return c.LoadToolImages(ctx)
}

func (c *Cluster) loadBusybox(ctx context.Context, name string, files map[string]string, env ...string) error {
	busybox, links, err := c.busybox(ctx)
	if err != nil {
		return err
	}
	spec := image.Spec{Reference: name, Binary: busybox, Args: []string{"sh"}, Env: []string{"PATH=/bin:/usr/bin"}, Files: files, Links: links}
	spec.Env = append(spec.Env, env...)
	return c.LoadImage(ctx, filepath.Join(c.Info.Dir, "images", "busybox.tar"), spec)
}

// loading keeps parallel tests from writing or importing the same tarball at once.
var loading sync.Mutex

// LoadImage writes an image to a tarball, and loads it on the real node.
func (c *Cluster) LoadImage(ctx context.Context, tarball string, spec image.Spec) error {
	loading.Lock()
	defer loading.Unlock()
	if _, err := image.Write(tarball, spec); err != nil {
		return fmt.Errorf("building image %s: %w", spec.Reference, err)
	}
	return c.LoadArchive(ctx, tarball)
}

// LoadArchive loads the images of a tarball on the real node.
func (c *Cluster) LoadArchive(ctx context.Context, tarball string) error {
	return c.launcher(ctx, "load", tarball)
}

// busybox gives the path of a static busybox, and a link in /bin for each of its applets.
func (c *Cluster) busybox(ctx context.Context) (string, map[string]string, error) {
	busybox, err := c.DebianProgram(ctx, "busybox-static", "busybox")
	if err != nil {
		return "", nil, err
	}
	applets, err := exec.CommandContext(ctx, busybox, "--list").Output()
	if err != nil {
		return "", nil, fmt.Errorf("listing the applets of busybox: %w", err)
	}
	links := map[string]string{}
	for applet := range strings.FieldsSeq(string(applets)) {
		links["/bin/"+applet] = imageBusybox
	}
	return busybox, links, nil
}

// LoadAttackerImage builds the attacker and loads it on the real node, by its own name and others. Its program is setuid,
// so that it is root wherever a process may gain privileges, and AttackerFolder belongs to its user.
func (c *Cluster) LoadAttackerImage(ctx context.Context, aliases ...string) error {
	return c.LoadImages(ctx, map[string]image.Spec{
		AttackerPackage: {Reference: AttackerImage, Aliases: aliases, Folders: []string{AttackerFolder}, Setuid: true},
	})
}

// LoadImages builds images of main packages of this repository, by the packages' folders, and loads them on the node.
func (c *Cluster) LoadImages(ctx context.Context, images map[string]image.Spec) error {
	loading.Lock()
	defer loading.Unlock()
	var tarballs []string
	for folder, spec := range images {
		tarball := filepath.Join(c.Info.Dir, "images", filepath.Base(folder)+".tar")
		var err error
		if spec.Binary, err = image.Built(ctx, c.Root, folder); err != nil {
			return err
		}
		if _, err := image.Write(tarball, spec); err != nil {
			return fmt.Errorf("building image %s: %w", spec.Reference, err)
		}
		tarballs = append(tarballs, tarball)
	}
	return c.launcher(ctx, append([]string{"load"}, tarballs...)...)
}
