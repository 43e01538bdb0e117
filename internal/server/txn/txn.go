// Package txn makes the writes of two registries in one transaction of etcd, or one write under further conditions. Either everything is written
// or nothing, unless Join.OrAlone says otherwise. Each write goes through its own registry, with its strategy, validation and encoding. The package refuses to
// retry a transaction.
//
// A registry's create and update both call OptimisticPut of etcd's client. The put of the first write waits while Join.Also makes the second write
// through its registry, and the put of the second write then sends both.
package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"google.golang.org/grpc/codes"
)

var (
	// ErrUnknown says that etcd did not answer, so that it is unknown whether the transaction was made, or still will be.
	ErrUnknown = errors.New("the transaction was not answered")
	// ErrCondition says that nothing was written, because a condition of Join.Only is not true.
	ErrCondition = errors.New("a condition of the transaction is not true")

	errFirstChanged = errors.New("the object of the first write has changed")
	errNoSecond     = errors.New("the second write changed nothing, so that the first was not sent")
)

// Condition is a condition of a transaction.
type Condition = clientv3.Cmp

// Join says what else is in the transaction of a write.
type Join struct {
	// Also makes the second write through its registry, with the context that it is given. It may be nil.
	Also func(context.Context) error
	// Only gives further conditions. It gets the etcd key of the first write, and may be nil.
	Only func(key string) []Condition
	// Deletes returns a key that the transaction deletes. It gets the etcd key of the first write, and may be nil.
	Deletes func(key string) string
	// OrAlone has an update made alone if Also fails.
	OrAlone bool

	failed error // why an object was not created, if etcd has not failed
}

type joinKey struct{}

// With gives a context for the write. Its registry must be made by Over.
func With(ctx context.Context, join Join) context.Context {
	return context.WithValue(ctx, joinKey{}, &join)
}

// put is one write. The key must have this revision, or not exist if it is 0.
type put struct {
	key      string
	value    []byte
	revision int64
}

// firstPut is the put of the first write, which waits for that of the second.
type firstPut struct {
	put
	only   []Condition
	also   []clientv3.Op
	answer *kubernetes.PutResponse // nil until etcd has answered
}

// joining is etcd's client for a registry. It joins puts whose context says so.
type joining struct {
	kubernetes.Interface
	kv clientv3.KV
}

func (c joining) OptimisticPut(ctx context.Context, key string, value []byte, revision int64, opts kubernetes.PutOptions) (kubernetes.PutResponse, error) {
	switch at := ctx.Value(joinKey{}).(type) {
	case *Join:
		if answer, err := c.first(ctx, at, put{key, value, revision}); err == nil || !at.OrAlone {
			return answer, err
		}
	case *firstPut:
		return c.commit(ctx, at, put{key, value, revision})
	}
	return c.Interface.OptimisticPut(ctx, key, value, revision, opts)
}

// first makes the second write before it answers the first registry.
func (c joining) first(ctx context.Context, join *Join, p put) (kubernetes.PutResponse, error) {
	first := &firstPut{put: p}
	if join.Only != nil {
		first.only = join.Only(p.key)
	}
	if join.Deletes != nil {
		first.also = []clientv3.Op{clientv3.OpDelete(join.Deletes(p.key))}
	}
	var err error
	if join.Also == nil {
		_, err = c.commit(ctx, first)
	} else {
		err = cmp.Or(join.Also(context.WithValue(ctx, joinKey{}, first)), errNoSecond)
	}
	if first.answer != nil {
		return *first.answer, nil
	}
	if p.revision == 0 && (join.Also != nil || errors.Is(err, ErrCondition)) {
		join.failed = err
		return kubernetes.PutResponse{}, nil // the metrics would count an error as another failure of etcd, so joinable gives it
	}
	return kubernetes.PutResponse{}, err
}

// commit sends the puts in one transaction. If a key has changed, its registry gets the current object and tries again. The other registry gets an
// error, so that it does not try again too.
func (c joining) commit(ctx context.Context, first *firstPut, second ...put) (kubernetes.PutResponse, error) {
	puts, conditions := append([]put{first.put}, second...), slices.Clone(first.only)
	var writes, reads []clientv3.Op
	for _, p := range puts {
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(p.key), "=", p.revision))
		writes, reads = append(writes, clientv3.OpPut(p.key, string(p.value))), append(reads, clientv3.OpGet(p.key))
	}
	done, err := c.kv.Txn(ctx).If(conditions...).Then(append(writes, first.also...)...).Else(reads...).Commit()
	if refused(err) {
		return kubernetes.PutResponse{}, err
	}
	if err != nil {
		return kubernetes.PutResponse{}, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	answer := kubernetes.PutResponse{Succeeded: done.Succeeded, Revision: done.Header.Revision}
	if done.Succeeded {
		first.answer = &answer
		return answer, nil
	}
	for i, p := range puts {
		now := keyValue(done.Responses[i]) // nil if the key does not exist; its revision is 0 then
		if now.GetModRevision() == p.revision {
			continue
		}
		answer.KV = now
		if i == 0 {
			first.answer = &answer
			return kubernetes.PutResponse{}, errFirstChanged
		}
		return answer, nil
	}
	return kubernetes.PutResponse{}, ErrCondition
}

// refused says whether etcd refused the transaction, for example because it is full. After any other error the transaction may have been made.
func refused(err error) bool {
	var answer rpctypes.EtcdError
	return errors.As(err, &answer) && answer.Code() != codes.Unavailable
}

func keyValue(response *pb.ResponseOp) *mvccpb.KeyValue {
	if kvs := response.GetResponseRange().Kvs; len(kvs) == 1 {
		return kvs[0]
	}
	return nil
}
