package gpus

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	deviceplugin "k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1"
)

const (
	resource = "nvidia.com/gpu"
	deviceID = "GPU-test"
	// device is a second name of /dev/full. In a user namespace, runc needs the same path on the node as in the pod.
	device = "/dev/omnia-test-gpu"
)

// plugin is a device plugin with one device. It sets the variable that NVIDIA's does by default.
type plugin struct {
	deviceplugin.UnimplementedDevicePluginServer
}

func (plugin) GetDevicePluginOptions(context.Context, *deviceplugin.Empty) (*deviceplugin.DevicePluginOptions, error) {
	return &deviceplugin.DevicePluginOptions{}, nil
}

func (plugin) ListAndWatch(_ *deviceplugin.Empty, stream deviceplugin.DevicePlugin_ListAndWatchServer) error {
	devices := []*deviceplugin.Device{{ID: deviceID, Health: deviceplugin.Healthy}}
	if err := stream.Send(&deviceplugin.ListAndWatchResponse{Devices: devices}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

func (plugin) Allocate(context.Context, *deviceplugin.AllocateRequest) (*deviceplugin.AllocateResponse, error) {
	return &deviceplugin.AllocateResponse{ContainerResponses: []*deviceplugin.ContainerAllocateResponse{{
		Envs:    map[string]string{"NVIDIA_VISIBLE_DEVICES": deviceID},
		Devices: []*deviceplugin.DeviceSpec{{HostPath: device, ContainerPath: device, Permissions: "rw"}},
	}}}, nil
}

// offerDevice registers the plugin with the local cluster's kubelet, until the test ends.
func offerDevice(t *testing.T) {
	socket := filepath.Join(deviceplugin.DevicePluginPath, "omnia-test-gpu.sock")
	remove := func() {
		_ = os.Remove(device) // a run that was killed has left them
		_ = os.Remove(socket)
	}
	remove()
	t.Cleanup(remove)
	require.NoError(t, unix.Mknod(device, unix.S_IFCHR, int(unix.Mkdev(1, 7))))
	require.NoError(t, os.Chmod(device, 0o666))

	listener, err := net.Listen("unix", socket)
	require.NoError(t, err)
	server := grpc.NewServer()
	deviceplugin.RegisterDevicePluginServer(server, plugin{})
	go func() { _ = server.Serve(listener) }() // the registration fails too
	t.Cleanup(server.Stop)

	kubelet, err := grpc.NewClient("unix://"+deviceplugin.KubeletSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = kubelet.Close() })
	_, err = deviceplugin.NewRegistrationClient(kubelet).Register(t.Context(), &deviceplugin.RegisterRequest{
		Version: deviceplugin.Version, Endpoint: filepath.Base(socket), ResourceName: resource,
	})
	require.NoError(t, err)
}
