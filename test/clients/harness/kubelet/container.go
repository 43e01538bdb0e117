package kubelet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// machineFiles are the patterns of what every container sees of the machine, read-only.
var machineFiles = []string{
	"/usr", "/bin", "/sbin", "/lib", "/lib64",
	"/etc/alternatives", "/etc/ld.so.cache", "/etc/nsswitch.conf", "/etc/os-release", "/etc/profile", "/etc/python3*",
	"/dev/full", "/dev/null", "/dev/random", "/dev/tty", "/dev/urandom", "/dev/zero",
}

var deviceLinks = map[string]string{
	"fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2", "ptmx": "pts/ptmx",
}

// process is the first process of a container. The kernel kills all others when it exits.
type process struct {
	// running ends when the process has exited.
	running context.Context
	exit    *corev1.ContainerStateTerminated
}

func (p *process) wait() *corev1.ContainerStateTerminated {
	<-p.running.Done()
	return p.exit
}

// onOwnThread calls f on a thread that is discarded afterwards, so that f may change the thread's namespaces.
func onOwnThread(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		done <- f()
	}()
	return <-done
}

// start starts a container, which is stopped when ctx ends.
func (w *worker) start(ctx context.Context, container corev1.Container) (*process, error) {
	image, _ := w.findImage(container.Image)
	if ptr.Deref(w.pod.Spec.SecurityContext.RunAsUser, 0) == 0 && !w.hasUserNamespace() {
		return nil, errors.New("the test's kubelet runs a container as root only in a user namespace")
	}
	root := filepath.Join(w.dir, "containers", container.Name)
	cmd := w.command(ctx, root, container, image)
	err := onOwnThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC); err != nil {
			return err
		}
		err := errors.Join(netns.Set(w.network), unix.Sethostname([]byte(w.hostname())), limitEscalation(container),
			w.buildRoot(root, image), w.mountVolumes(root, container.VolumeMounts))
		if err != nil {
			return err
		}
		return cmd.Start()
	})
	if err != nil {
		return nil, fmt.Errorf("starting container %s: %w", container.Name, err)
	}
	running, exited := context.WithCancel(context.WithoutCancel(ctx))
	p := &process{running: running}
	go func() {
		defer exited()
		_ = cmd.Wait() // the status has all that matters
		p.exit = exitOf(cmd.ProcessState.Sys().(syscall.WaitStatus), root)
		_ = os.RemoveAll(root) // the mounts existed only in the container's namespace
	}()
	return p, nil
}

func (w *worker) hostname() string { return cmp.Or(w.pod.Spec.Hostname, w.pod.Name) }

// limitEscalation applies allowPrivilegeEscalation to the calling thread, and so to its children.
func limitEscalation(container corev1.Container) error {
	if security := container.SecurityContext; security != nil && ptr.Deref(security.AllowPrivilegeEscalation, true) {
		return nil
	}
	return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
}

// command uses unshare of util-linux for the last steps, because only a process inside the PID namespace can mount
// its /proc.
func (w *worker) command(ctx context.Context, root string, container corev1.Container, image Image) *exec.Cmd {
	user := w.pod.Spec.SecurityContext
	args := []string{
		"--mount-proc", "--root=" + root, "--wd=" + cmp.Or(container.WorkingDir, image.WorkingDir, "/"),
		fmt.Sprint("--setuid=", *user.RunAsUser), fmt.Sprint("--setgid=", *user.RunAsGroup), "--",
	}
	if *user.RunAsUser == 0 {
		args = append(args, withCapabilities(container)...)
	}
	program := container.Command
	if len(program) == 0 {
		program = image.Entrypoint
	}
	unescape := strings.NewReplacer("$$", "$").Replace
	for _, arg := range slices.Concat(program, container.Args) {
		args = append(args, unescape(arg))
	}
	cmd := exec.CommandContext(ctx, "unshare", args...)
	cmd.Env = append([]string{"PATH=" + image.Path, "HOSTNAME=" + w.hostname()}, image.Env...)
	for _, variable := range container.Env {
		value := unescape(variable.Value)
		if from := variable.ValueFrom; from != nil && from.FieldRef != nil {
			value = w.field(from.FieldRef.FieldPath)
		}
		cmd.Env = append(cmd.Env, variable.Name+"="+value)
	}
	cmd.Stdout = w.Log
	cmd.Stderr = w.Log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID, Setsid: true}
	if w.hasUserNamespace() {
		enterUserNamespace(cmd.SysProcAttr)
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Duration(max(1, ptr.Deref(w.pod.Spec.TerminationGracePeriodSeconds, 30))) * time.Second
	return cmd
}

// field returns a value of the downward API.
func (w *worker) field(path string) string {
	status := w.pod.Status
	return map[string]string{
		"status.hostIP": status.HostIP, "status.hostIPs": status.HostIP,
		"status.podIP": status.PodIP, "status.podIPs": status.PodIP,
	}[path]
}

func exitOf(status syscall.WaitStatus, root string) *corev1.ContainerStateTerminated {
	message, _ := os.ReadFile(filepath.Join(root, corev1.TerminationMessagePathDefault))
	exit := &corev1.ContainerStateTerminated{
		ExitCode: int32(status.ExitStatus()), Reason: "Error", Message: string(message), FinishedAt: metav1.Now(),
	}
	switch {
	case status.Signaled():
		exit.ExitCode = 128 + int32(status.Signal())
	case exit.ExitCode == 0:
		exit.Reason = "Completed"
	}
	return exit
}

// buildRoot fills a container's root folder with everything but its volumes.
func (w *worker) buildRoot(root string, image Image) error {
	var errs []error
	shared := machineFiles
	if w.hasUserNamespace() {
		errs = append(errs, makeOwnFiles(root, image))
	} else {
		shared = slices.Concat(machineFiles, ownFiles)
	}
	for _, pattern := range shared {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			errs = append(errs, bind(path, filepath.Join(root, path), true))
		}
	}
	for path, source := range image.Files {
		errs = append(errs, bind(source, filepath.Join(root, path), true))
	}
	for name, target := range deviceLinks {
		errs = append(errs, os.Symlink(target, filepath.Join(root, "dev", name)))
	}
	terminals, message := filepath.Join(root, "dev/pts"), filepath.Join(root, corev1.TerminationMessagePathDefault)
	sharedMemory := filepath.Join(w.dir, "shm") // it belongs to the pod, and outlives a container
	hosts := fmt.Appendf(nil, "127.0.0.1 localhost\n%s %s\n", w.pod.Status.PodIP, w.hostname())
	return errors.Join(append(errs,
		os.Mkdir(filepath.Join(root, "proc"), 0o755),
		os.Mkdir(terminals, 0o755), unix.Mount("devpts", terminals, "devpts", 0, "newinstance,ptmxmode=0666"),
		makeWritableDir(sharedMemory), bind(sharedMemory, filepath.Join(root, "dev/shm"), false),
		os.WriteFile(message, nil, 0o666), os.Chmod(message, 0o666),
		os.WriteFile(filepath.Join(root, "etc/hosts"), hosts, 0o644))...)
}

func (w *worker) mountVolumes(root string, mounts []corev1.VolumeMount) error {
	dirs := map[string]string{}
	for _, volume := range w.pod.Spec.Volumes {
		switch claim := volume.PersistentVolumeClaim; {
		case claim != nil:
			dirs[volume.Name] = filepath.Join(w.Dir, "volumes", w.pod.Namespace, claim.ClaimName)
		case volume.EmptyDir != nil:
			dirs[volume.Name] = filepath.Join(w.dir, "volumes", volume.Name)
		default:
			return fmt.Errorf("the test's kubelet does not support the type of volume %s", volume.Name)
		}
	}
	for _, mount := range mounts {
		if err := makeWritableDir(dirs[mount.Name]); err != nil {
			return err
		}
		source := filepath.Join(dirs[mount.Name], mount.SubPath)
		if _, missing := os.Stat(source); missing != nil { // the kubelet creates a folder
			if err := makeWritableDir(source); err != nil {
				return err
			}
		}
		if err := bind(source, filepath.Join(root, mount.MountPath), mount.ReadOnly); err != nil {
			return err
		}
	}
	return nil
}

func makeWritableDir(path string) error {
	return errors.Join(os.MkdirAll(path, 0o755), os.Chmod(path, 0o777))
}

// bind mounts a file or folder at target, which it creates if necessary. Mounts below the source are left out.
func bind(source, target string, readOnly bool) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	if _, missing := os.Stat(target); missing != nil && info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else if missing != nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, nil, 0o644))
	}
	if err == nil {
		err = unix.Mount(source, target, "", unix.MS_BIND, "")
	}
	if err == nil && readOnly {
		err = unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
	}
	if err != nil {
		return fmt.Errorf("mounting %s at %s: %w", source, target, err)
	}
	return nil
}
