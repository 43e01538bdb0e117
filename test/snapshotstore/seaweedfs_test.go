package snapshotstore

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	bucket = "archives"
	// probeName is the object to which a store sends its test writes.
	probeName = ".check"
	// identities are two users with the same secret.
	identities = `{"identities": [
		{"name": "store", "credentials": [{"accessKey": "store", "secretKey": %[1]q}], "actions": ["Admin"]},
		{"name": "reader", "credentials": [{"accessKey": "reader", "secretKey": %[1]q}], "actions": ["Read", "List"]}]}`
)

// seaweedFS is a running S3 server with one bucket.
type seaweedFS struct {
	client *minio.Client
	kill   func()
}

// startSeaweedFS also puts the server's credentials into the environment.
func startSeaweedFS(t *testing.T) *seaweedFS {
	t.Helper()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	weed, err := (&framework.Cluster{Root: root}).InstallSeaweedFS(t.Context())
	if errors.Is(err, framework.ErrNoMicromamba) {
		t.Skip(err)
	}
	require.NoError(t, err)

	dir := t.TempDir()
	cmd := exec.Command(weed, "server", "-s3", "-dir="+dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.peers=none", "-s3.port.iceberg=0",
		"-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0",
		"-filer.localSocket="+dir+"/filer", "-s3.localSocket="+dir+"/s3")
	var endpoint string
	for _, service := range []string{"master", "volume", "filer", "s3"} {
		for _, flag := range []string{"port.grpc", "port"} {
			port, err := framework.FreePort("127.0.0.1")
			require.NoError(t, err)
			cmd.Args = append(cmd.Args, fmt.Sprintf("-%s.%s=%d", service, flag, port))
			endpoint = fmt.Sprintf("127.0.0.1:%d", port) // the last one is that of S3
		}
	}
	secret := rand.Text()
	t.Setenv("AWS_ACCESS_KEY_ID", "store")
	t.Setenv("AWS_SECRET_ACCESS_KEY", secret)
	t.Setenv("AWS_SESSION_TOKEN", "")
	require.NoError(t, os.WriteFile(dir+"/s3.json", fmt.Appendf(nil, identities, secret), 0o600))
	cmd.Args = append(cmd.Args, "-s3.config="+dir+"/s3.json")
	cmd.Env = []string{"HOME=" + dir}
	cmd.Dir = dir
	s := &seaweedFS{kill: start(t, cmd)}
	s.client, err = minio.New(endpoint, &minio.Options{Creds: credentials.NewStaticV4("store", secret, "")})
	require.NoError(t, err)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		_ = s.client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}) // an earlier attempt may have made it
		_, err := s.client.PutObject(t.Context(), bucket, "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		assert.NoError(c, err)
	}, waittest.Patience, 100*time.Millisecond)
	return s
}

// through returns an option that sends a store's requests to a handler, which may pass them on to the server.
func (s *seaweedFS) through(
	t *testing.T, handle func(w http.ResponseWriter, r *http.Request, server http.Handler),
) func(*snapshotstore.Options) {
	server := httputil.NewSingleHostReverseProxy(s.client.EndpointURL())
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, server) }))
	waittest.CloseAtEnd(t, front)
	return func(o *snapshotstore.Options) { o.S3.Endpoint = front.URL }
}

// folder is the storetest.Storage below a prefix.
type folder struct {
	client *minio.Client
	prefix string
}

func (s *seaweedFS) newFolder(*testing.T) storetest.Storage {
	return folder{client: s.client, prefix: "tests/" + rand.Text() + "/"}
}

func (f folder) Configure(o *snapshotstore.Options) {
	o.S3 = snapshotstore.S3Options{Endpoint: f.client.EndpointURL().String(), Bucket: bucket, Prefix: f.prefix}
}

func (f folder) Contents(t *testing.T) []string {
	var found []string
	for object := range f.client.ListObjects(t.Context(), bucket, minio.ListObjectsOptions{Prefix: f.prefix, Recursive: true}) {
		assert.NoError(t, object.Err)
		found = append(found, strings.TrimPrefix(object.Key, f.prefix))
	}
	for upload := range f.client.ListIncompleteUploads(t.Context(), bucket, f.prefix, true) {
		assert.NoError(t, upload.Err)
		if upload.Key != f.prefix+probeName { // a store may be checking the bucket
			found = append(found, "upload of "+upload.Key)
		}
	}
	return found
}

func (f folder) Overwrite(t *testing.T, key snapshotapi.Key, content []byte) {
	_, err := f.client.PutObject(t.Context(), bucket, f.prefix+storetest.Name(key),
		bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
	require.NoError(t, err)
}
