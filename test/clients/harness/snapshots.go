package harness

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// storeIP is both the store's own address and the cluster IP of its Service.
	storeIP        = "127.0.0.2"
	storeReadyURL  = "http://" + storeIP + ":9081/readyz"
	storeDir       = tempDir + "/snapshots"
	storeTokenFile = tempDir + "/snapshot-store-token"
)

// startSnapshotStore runs the store on a directory, and gives the server its Service and a token for it.
func (s *system) startSnapshotStore(ctx context.Context, client kubernetes.Interface, hostURL string) error {
	options := snapshotstore.NewOptions()
	options.Addr = storeIP + ":9080"
	options.StatusAddr = storeIP + ":9081"
	options.Dir = storeDir
	options.Kubeconfig = filepath.Join(tempDir, "snapshot-store")
	ownToken := s.api.ServiceAccountToken(framework.SystemNamespace, snapshotapi.StoreName)
	serverToken := s.api.ServiceAccountToken(framework.SystemNamespace, framework.ServerName, snapshotapi.Audience)
	_, serviceErr := client.CoreV1().Services(framework.SystemNamespace).Create(ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: snapshotapi.StoreName, Labels: map[string]string{
			"app.kubernetes.io/name": snapshotapi.StoreName, "app.kubernetes.io/part-of": "omnia-sandboxes",
		}},
		Spec: corev1.ServiceSpec{ClusterIP: storeIP, Ports: []corev1.ServicePort{{Name: "orders", Port: 9080}}},
	}, metav1.CreateOptions{})
	err := errors.Join(serviceErr,
		writeKubeconfig(options.Kubeconfig, hostURL, ownToken),
		os.WriteFile(storeTokenFile, []byte(serverToken), 0o600))
	if err != nil {
		return err
	}
	go mustRun(snapshotapi.StoreName, func() error { return options.Run(ctx) })
	return nil
}

// Archives returns the UIDs of the namespace's snapshots whose archives the store holds. A namespace has snapshots if
// NewNamespace got the flag --snapshots.
func (n *Namespace) Archives() []string {
	n.t.Helper()
	files, err := os.ReadDir(filepath.Join(storeDir, n.Name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	require.NoError(n.t, err)
	var uids []string
	for _, file := range files {
		uids = append(uids, file.Name())
	}
	return uids
}
