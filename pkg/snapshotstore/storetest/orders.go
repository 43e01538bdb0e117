package storetest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// Key and OtherKey are those of two snapshots in one namespace.
var (
	Key      = snapshotapi.Key{Namespace: "team", UID: "0b9f6a52-3c57-4a4e-8a0e-6d1f2f7c9e01"}
	OtherKey = snapshotapi.Key{Namespace: "team", UID: "5d2e8c14-9a61-47b3-b1c2-3e4f5a6b7c02"}
)

// TakeOrder returns an order whose limits no test reaches.
func TakeOrder(key snapshotapi.Key, pod snapshotapi.Pod) snapshotapi.Take {
	return snapshotapi.Take{Key: key, Pod: pod, MaxBytes: 1 << 40, TimeoutSeconds: 1 << 30}
}

// RestoreOrder returns an order for an archive with this content.
func RestoreOrder(key snapshotapi.Key, pod snapshotapi.Pod, content []byte) snapshotapi.Restore {
	return snapshotapi.Restore{Key: key, Pod: pod, Archive: describe(content), TimeoutSeconds: 1 << 30}
}

func describe(content []byte) snapshotapi.Archive {
	return snapshotapi.Archive{Bytes: int64(len(content)), SHA256: fmt.Sprintf("%x", sha256.Sum256(content))}
}

// TryTake gives an order, and returns its error.
func (s *Store) TryTake(t *testing.T, order snapshotapi.Take) error {
	_, err := s.Take(waittest.Context(t), order, func(int64) {})
	return err
}

// TryRestore gives an order, and returns its error.
func (s *Store) TryRestore(t *testing.T, order snapshotapi.Restore) error {
	return s.Restore(waittest.Context(t), order, func(int64) {})
}

// MustTake stores an archive.
func (s *Store) MustTake(t *testing.T, key snapshotapi.Key, content []byte) {
	t.Helper()
	s.MustFulfil(t, TakeOrder(key, NewPod(t, Sends(content))), content)
}

// MustFulfil checks that an order stores this content.
func (s *Store) MustFulfil(t *testing.T, order snapshotapi.Take, content []byte) {
	t.Helper()
	archive, err := s.Take(waittest.Context(t), order, func(int64) {})
	require.NoError(t, err)
	require.Equal(t, describe(content), archive)
}

// MustRestore checks that a pod gets this content.
func (s *Store) MustRestore(t *testing.T, key snapshotapi.Key, content []byte) {
	t.Helper()
	received := make(chan []byte, 1)
	require.NoError(t, s.TryRestore(t, RestoreOrder(key, NewPod(t, Receives(received)), content)))
	require.True(t, bytes.Equal(content, waittest.Receive(t, received)), "the pod got other bytes")
}

// BeginTake starts a take whose pod hangs after size bytes, and returns once the store has reported them.
func (s *Store) BeginTake(ctx context.Context, t *testing.T, key snapshotapi.Key, size int) (ended <-chan error) {
	t.Helper()
	order := TakeOrder(key, NewPod(t, SendsAndHangs(Random(size))))
	arrived := make(chan struct{})
	arrive := sync.OnceFunc(func() { close(arrived) })
	result := make(chan error, 1)
	go func() {
		defer arrive()
		_, err := s.Take(ctx, order, func(bytes int64) {
			if bytes == int64(size) {
				arrive()
			}
		})
		result <- err
	}()
	waittest.Receive(t, arrived)
	if len(result) > 0 {
		t.Fatalf("the take has ended early: %v", <-result)
	}
	return result
}

// AssertCause checks why an order has failed, and that tenants are told no address.
func AssertCause(t *testing.T, want snapshotapi.Cause, err error) {
	t.Helper()
	var failure *snapshotapi.Error
	if assert.ErrorAs(t, err, &failure) {
		assert.Equal(t, want, failure.Cause, failure.Message)
		assert.NotContains(t, failure.Message, "127.0.0.")
	}
}
