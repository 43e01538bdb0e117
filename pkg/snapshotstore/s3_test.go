package snapshotstore_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// These tests have the failures that a real service does not produce on demand. test/snapshotstore uses a real one.

func startOnS3(t *testing.T, s3 http.HandlerFunc) *storetest.Store {
	t.Helper()
	server := httptest.NewServer(s3)
	waittest.CloseAtEnd(t, server)
	return storetest.Start(t, func(o *snapshotstore.Options) {
		o.S3 = snapshotstore.S3Options{Endpoint: server.URL, Bucket: "private-bucket", Region: "here"}
	})
}

func setKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
}

func TestS3_Errors_AreClassified_AndStayInTheLog(t *testing.T) {
	setKeys(t)
	pod := storetest.NewPod(t, func(http.ResponseWriter, *http.Request) { t.Error("the pod was called") })
	for code, tt := range map[string]struct {
		status int
		want   snapshotapi.Cause
	}{
		"InvalidAccessKeyId": {http.StatusForbidden, snapshotapi.StoreFailed},
		"NoSuchBucket":       {http.StatusNotFound, snapshotapi.StoreFailed},
		"QuotaExceeded":      {http.StatusForbidden, snapshotapi.Full},
		"XMinioStorageFull":  {http.StatusInsufficientStorage, snapshotapi.Full},
	} {
		store := startOnS3(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>private-bucket</Message></Error>", code)
		})
		for _, err := range []error{
			store.TryTake(t, storetest.TakeOrder(storetest.Key, pod)),
			store.TryRestore(t, storetest.RestoreOrder(storetest.Key, pod, []byte("x"))),
			store.Delete(t.Context(), storetest.Key),
		} {
			storetest.AssertCause(t, tt.want, err)
			assert.NotRegexp(t, "private-bucket", err)
		}
		ready, _ := get(store, "/readyz")
		assert.Equal(t, http.StatusServiceUnavailable, ready, code)
		alive, _ := get(store, "/healthz")
		assert.Equal(t, http.StatusOK, alive, code)
	}
}

func TestS3_DownloadBreaks_IsNoDamage(t *testing.T) {
	setKeys(t)
	content := storetest.Random(1000)
	store := startOnS3(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		_, _ = w.Write(content[:500])
	})
	pod := storetest.NewPod(t, storetest.Receives(make(chan []byte, 1)))
	err := store.TryRestore(t, storetest.RestoreOrder(storetest.Key, pod, content))
	storetest.AssertCause(t, snapshotapi.Interrupted, err)
	assert.ErrorContains(t, err, "storage of the snapshot store is unavailable")
}

func TestS3_WebIdentity_SignsWithTheRolesKey(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "projected", r.FormValue("WebIdentityToken"))
		assert.Equal(t, "role", r.FormValue("RoleArn"))
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
			<AssumeRoleWithWebIdentityResult><Credentials>
			<AccessKeyId>temporary</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
			<Expiration>2200-01-01T00:00:00Z</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	}))
	waittest.CloseAtEnd(t, sts)
	tokenFile := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(tokenFile, []byte("projected"), 0o600))
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile)
	t.Setenv("AWS_ROLE_ARN", "role")
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	awaitReady(t, startOnS3(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Contains(t, r.Header.Get("Authorization"), "Credential=temporary/")
		emptyBucket(w, r)
	}))
}

// emptyBucket accepts uploads, and stores nothing.
func emptyBucket(w http.ResponseWriter, r *http.Request) {
	switch query := r.URL.Query(); {
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case query.Has("location"):
		fmt.Fprint(w, "<LocationConstraint>eu-west-1</LocationConstraint>")
	case len(query) > 0:
		fmt.Fprint(w, "<Result><UploadId>1</UploadId></Result>")
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// inProcess serves a client's requests without a network.
type inProcess http.HandlerFunc

func (serve inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	serve(response, r)
	return response.Result(), nil
}

func TestS3_EndpointOfAWS_IsDualStackOnlyIfItsNameIs(t *testing.T) {
	setKeys(t)
	original := minio.DefaultTransport
	t.Cleanup(func() { minio.DefaultTransport = original })
	for host, rewritten := range map[string]string{
		"s3.eu-west-1.amazonaws.com":                        "",
		"s3.dualstack.eu-west-1.amazonaws.com":              "",
		"s3.cn-north-1.amazonaws.com.cn":                    "",
		"s3-fips.us-east-2.amazonaws.com":                   "",
		"s3-fips.dualstack.us-east-2.amazonaws.com":         "",
		"bucket.vpce-1a-2b.s3.eu-west-1.vpce.amazonaws.com": "",
		"s3.amazonaws.com":                                  "s3.eu-west-1.amazonaws.com",
	} {
		minio.DefaultTransport = func(bool) (*http.Transport, error) {
			transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
				return nil, errors.New("this test has no network")
			}}
			transport.RegisterProtocol("https", inProcess(func(w http.ResponseWriter, r *http.Request) {
				if !r.URL.Query().Has("location") {
					assert.Equal(t, "archives."+cmp.Or(rewritten, host), r.URL.Host)
				}
				emptyBucket(w, r)
			}))
			return transport, nil
		}
		store := storetest.Start(t, func(o *snapshotstore.Options) {
			o.S3 = snapshotstore.S3Options{Endpoint: "https://" + host, Bucket: "archives"}
		})
		awaitReady(t, store)
		store.Stop()
	}
}
