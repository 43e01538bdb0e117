package snapshotstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const attempts = 4

// fullCodes are the errors by which MinIO and Ceph say that a disk or a quota is full.
var fullCodes = []string{"XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "QuotaExceeded", "InsufficientCapacity"}

// bucket keeps each archive in the S3 object PREFIX/NAMESPACE/UID. Several stores may share it.
type bucket struct {
	client       *minio.Core
	name, prefix string
	buffers      *partBuffers
}

func newBucket(o S3Options, maxTransfers int) (storage, error) {
	endpoint, err := url.Parse(strings.TrimSuffix(o.Endpoint, "/"))
	if err != nil || !isOrigin(endpoint) {
		return nil, errors.New("--s3-endpoint must be a URL with only a host, such as https://s3.eu-west-1.amazonaws.com")
	}
	if err := s3utils.CheckValidBucketName(o.Bucket); err != nil {
		return nil, fmt.Errorf("--s3-bucket is %q: %w", o.Bucket, err)
	}
	identity, err := credentialsFromEnvironment(o.Region)
	if err != nil {
		return nil, err
	}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: identity, Secure: endpoint.Scheme == "https", Region: o.Region, MaxRetries: attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("--s3-endpoint is %q: %w", o.Endpoint, err)
	}
	// By default, minio-go replaces AWS's host with its dual-stack name, which bypasses a VPC endpoint's private DNS.
	client.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack."))
	return &bucket{
		client: client, name: o.Bucket, prefix: strings.Trim(o.Prefix, "/"), buffers: newPartBuffers(maxTransfers),
	}, nil
}

func isOrigin(u *url.URL) bool {
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.String() == u.Scheme+"://"+u.Host
}

// credentialsFromEnvironment never asks the node's metadata service, whose role is not meant for the store.
func credentialsFromEnvironment(region string) (*credentials.Credentials, error) {
	if os.Getenv("AWS_ACCESS_KEY_ID") != "" && os.Getenv("AWS_SECRET_ACCESS_KEY") != "" {
		return credentials.NewEnvAWS(), nil
	}
	tokenFile := os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")
	if tokenFile == "" {
		return nil, errors.New("S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
			"or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN")
	}
	// With a token file, this provider calls only STS.
	webIdentity := &credentials.IAM{
		Client: &http.Client{Timeout: storageTimeout}, Endpoint: os.Getenv("AWS_ENDPOINT_URL_STS"), Region: region,
	}
	webIdentity.EKSIdentity.TokenFile = tokenFile
	return credentials.New(webIdentity), nil
}

func (b *bucket) object(key snapshotapi.Key) string {
	return path.Join(b.prefix, key.Namespace, key.UID)
}

// create uses a multipart upload even for a small archive, because another replica can abort that.
func (b *bucket) create(ctx context.Context, key snapshotapi.Key) (upload, error) {
	id, err := b.client.NewMultipartUpload(ctx, b.name, b.object(key), minio.PutObjectOptions{})
	if err != nil {
		return nil, err
	}
	return newMultipart(ctx, b, b.object(key), id), nil
}

// putPart returns the part's ETag.
func (b *bucket) putPart(ctx context.Context, object, uploadID string, number int, data []byte) (string, error) {
	// S3 verifies this hash. The option only turns off signing in chunks, which not every service supports.
	sum := sha256.Sum256(data)
	options := minio.PutObjectPartOptions{Sha256Hex: hex.EncodeToString(sum[:]), DisableContentSha256: true}
	part, err := b.client.PutObjectPart(ctx, b.name, object, uploadID, number,
		bytes.NewReader(data), int64(len(data)), options)
	return part.ETag, err
}

func (b *bucket) open(ctx context.Context, key snapshotapi.Key) (io.ReadCloser, int64, error) {
	body, info, _, err := b.client.GetObject(ctx, b.name, b.object(key), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil, 0, errNoArchive
	}
	return body, info.Size, err
}

func (b *bucket) abortUploads(ctx context.Context, key snapshotapi.Key) error {
	object := b.object(key)
	// One page is enough, because each take first aborts the uploads before it.
	found, err := b.client.ListMultipartUploads(ctx, b.name, object, "", "", "", 1000)
	errs := []error{err}
	for _, upload := range found.Uploads {
		if upload.Key == object {
			errs = append(errs, b.abort(ctx, object, upload.UploadID))
		}
	}
	return errors.Join(errs...)
}

func (b *bucket) abort(ctx context.Context, object, uploadID string) error {
	err := b.client.AbortMultipartUpload(ctx, b.name, object, uploadID)
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	return err
}

func (b *bucket) remove(ctx context.Context, key snapshotapi.Key) error {
	err := b.client.RemoveObject(ctx, b.name, b.object(key), minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return err
}

func (*bucket) cause(err error) snapshotapi.Cause {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	switch status := response.StatusCode; {
	case status == http.StatusInsufficientStorage, slices.Contains(fullCodes, response.Code):
		return snapshotapi.Full
	case response.Code == minio.NoSuchUpload, response.Code == "RequestTimeout", status == http.StatusTooManyRequests:
		return snapshotapi.Interrupted
	case status >= http.StatusMultipleChoices && status < http.StatusInternalServerError:
		return snapshotapi.StoreFailed
	}
	return snapshotapi.Interrupted
}

// checkReserve has nothing to do, because a bucket has no size.
func (*bucket) checkReserve() error { return nil }
