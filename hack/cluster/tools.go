package main

// toolModule is a module in hack/tools whose go.mod names programs of other projects as its tools and fixes their versions.
type toolModule struct {
	// name of the folder.
	name string
	// args are further arguments of `go build`.
	args []string
	// cgo is the value of CGO_ENABLED: "1" if the programs have parts in C.
	cgo string
}

const (
	kubernetesModule = "kubernetes"
	stripped         = "-ldflags=-s -w"
	// kubernetesVersion must be what hack/tools/kubernetes/go.mod requires; a test compares them. The linker writes it
	// into the programs, which otherwise call themselves v0.0.0.
	kubernetesVersion = "v1.37.3"
	kubernetesStamp   = stripped +
		" -X k8s.io/component-base/version.gitVersion=" + kubernetesVersion +
		" -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=37"
	// containerdTags leave out snapshotters that need C libraries or kernel modules.
	containerdTags = "-tags=no_btrfs no_zfs no_devmapper"
)

var toolModules = []toolModule{
	{kubernetesModule, []string{kubernetesStamp}, "0"},
	{"containerd", []string{stripped, containerdTags}, "0"},
	{"runc", []string{stripped, "-tags=seccomp"}, "1"},
}

// hostpathProvisioner is the one program of the cluster that is our own.
const hostpathProvisioner = "hostpath-provisioner"
