package setup

import (
	"context"
	"fmt"
	"net"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// Snapshots has what the server's flags say about snapshots.
type Snapshots struct {
	snapshotrules.SnapshotLimits
	// TokenFile has the token that the server shows to the store.
	TokenFile string
}

// SnapshotStore returns a client of the store. It dials the Service's address, because a cluster need not have DNS.
func (c Clusters) SnapshotStore(ctx context.Context) (snapshotapi.Client, error) {
	service := &corev1.Service{}
	err := c.Host.Get(ctx, client.ObjectKey{Namespace: c.ServerNamespace, Name: snapshotapi.StoreName}, service)
	return c.Snapshots.StoreAt(service, err)
}

// StoreAt returns a client of the store, given the result of reading its Service.
func (s Snapshots) StoreAt(service *corev1.Service, err error) (snapshotapi.Client, error) {
	if client.IgnoreNotFound(err) != nil {
		return snapshotapi.Client{}, fmt.Errorf("reading the Service of the snapshot store: %w", err)
	}
	if err != nil || net.ParseIP(service.Spec.ClusterIP) == nil || len(service.Spec.Ports) == 0 {
		return snapshotapi.Client{}, snapshotapi.ErrNoStore
	}
	address := net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(int(service.Spec.Ports[0].Port)))
	return snapshotapi.Client{Address: address, TokenFile: s.TokenFile}, nil
}

// ReadSnapshot reads the snapshot of a reference live. It returns nil if that no longer exists, even if another has its name.
func (c Clusters) ReadSnapshot(ctx context.Context, namespace string,
	ref v1alpha1.SnapshotReference) (*v1alpha1.SandboxSnapshot, error) {
	snapshot := &v1alpha1.SandboxSnapshot{}
	err := c.Own.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: ref.Name}, snapshot)
	if err != nil || snapshot.UID != ref.UID {
		return nil, client.IgnoreNotFound(err)
	}
	return snapshot, nil
}

// ArchiveOf returns the store's key for a SandboxSnapshot.
func ArchiveOf(snapshot client.Object) snapshotapi.Key {
	return snapshotapi.Key{Namespace: snapshot.GetNamespace(), UID: string(snapshot.GetUID())}
}

// ToolServerOf is hostobjects.SnapshotTarget with the ID that a reusable pod demands.
func (c Clusters) ToolServerOf(s *v1alpha1.Sandbox, pod *corev1.Pod) (snapshotapi.Pod, lifecycle.ContainerImage, bool) {
	target, image, runs := sandboxpod.SnapshotTarget(s, pod)
	target.UseID = reuse.ID(s.Status.Use, c.Keys)
	return target, image, runs
}
