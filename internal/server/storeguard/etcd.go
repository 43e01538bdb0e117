package storeguard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apiserver/pkg/storage/storagebackend"

	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

// requestTimeout bounds one request to etcd or to the host cluster.
const requestTimeout = 10 * time.Second

var errUnreadable = errors.New("this is not a store marker")

// inEtcd is the mark in etcd. If there is none, mark is nil and revision is 0, which is etcd's revision of a missing key.
type inEtcd struct {
	mark     *Mark
	revision int64
}

// etcdMark reads and writes the mark in etcd.
type etcdMark struct {
	client *clientv3.Client
	key    string
}

func openEtcd(to storagebackend.TransportConfig, prefix string) (*etcdMark, error) {
	cfg, err := etcd.ClientConfig(to)
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return &etcdMark{client: client, key: path.Join("/", prefix, "store")}, nil
}

// read reads the mark, linearizably.
func (e *etcdMark) read(ctx context.Context) (inEtcd, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	got, err := e.client.Get(ctx, e.key)
	if err != nil {
		failed("etcd")
		return inEtcd{}, fmt.Errorf("reading the store marker from etcd: %w", err)
	}
	if len(got.Kvs) == 0 {
		return inEtcd{}, nil
	}
	mark, err := decode(got.Kvs[0].Value)
	if err != nil {
		return inEtcd{}, fmt.Errorf(
			"reading the store marker from etcd: %s: %w (restore the earlier value; or delete the key, and the server will report what to do next)", e.key, err)
	}
	return inEtcd{mark: &mark, revision: got.Kvs[0].ModRevision}, nil
}

// write replaces the mark that was read, and says whether it did. It does nothing if the mark has changed since then.
func (e *etcdMark) write(ctx context.Context, before inEtcd, mark Mark) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	done, err := e.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(e.key), "=", before.revision)).
		Then(clientv3.OpPut(e.key, encode(mark))).
		Commit()
	if err != nil {
		failed("etcd")
		return false, fmt.Errorf("writing the store marker to etcd: %w", err)
	}
	return done.Succeeded, nil
}

func encode(mark Mark) string {
	text, _ := json.Marshal(mark) // it cannot fail for strings and a number
	return string(text)
}

func decode(text []byte) (Mark, error) {
	var mark Mark
	if err := json.Unmarshal(text, &mark); err != nil {
		return mark, fmt.Errorf("%w: %w", errUnreadable, err)
	}
	if mark.ID == "" || mark.Generation < 1 {
		return mark, fmt.Errorf("%w: %q has no id, or no positive generation", errUnreadable, text)
	}
	return mark, nil
}
