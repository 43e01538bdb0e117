// Package keystore reads the server's own keys from their Secret, and writes the first if there is none. It never changes or removes a key.
package keystore

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/util/retry"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

const (
	// SecretName is the Secret in the server's namespace.
	SecretName = "sandbox-keys"
	sealPrefix = "seal-"
	// Interval is the time between two reads of the Secret.
	Interval = 10 * time.Second
)

// Store has the keys as they were last read.
type Store struct {
	secrets corev1client.SecretInterface
	ring    atomic.Pointer[keys.Ring]
}

// Open reads the keys. Replicas that find none race to write one, and all use the winner's.
func Open(ctx context.Context, secrets corev1client.SecretInterface) (*Store, error) {
	s := &Store{secrets: secrets}
	lostRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	if err := retry.OnError(retry.DefaultRetry, lostRace, func() error { return s.read(ctx) }); err != nil {
		return nil, fmt.Errorf("reading the server's keys from Secret %s: %w", SecretName, err)
	}
	return s, nil
}

// Ring gives the keys.
func (s *Store) Ring() keys.Ring { return *s.ring.Load() }

// Run follows the Secret until ctx ends.
func (s *Store) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := s.read(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Reading the server's keys; the earlier ones stay in use", "secret", SecretName)
		}
	}, Interval)
}

func (s *Store) read(ctx context.Context) error {
	secret, err := s.secrets.Get(ctx, SecretName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		secret, err = s.secrets.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: SecretName}}, metav1.CreateOptions{})
	}
	if err != nil {
		return err
	}
	ring, err := ringOf(secret)
	if err == nil && len(ring) == 0 {
		ring, err = s.writeFirst(ctx, secret)
	}
	if err == nil {
		s.ring.Store(&ring)
	}
	return err
}

func (s *Store) writeFirst(ctx context.Context, secret *corev1.Secret) (keys.Ring, error) {
	var seal keys.Seal
	_, _ = rand.Read(seal[:]) // it never fails
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}
	secret.Data[sealPrefix+"1"] = seal[:]
	if _, err := s.secrets.Update(ctx, secret, metav1.UpdateOptions{}); err != nil {
		return nil, err
	}
	klog.FromContext(ctx).Info("Wrote a new key, because the server had none", "secret", klog.KObj(secret))
	return keys.Ring{seal}, nil
}

func ringOf(secret *corev1.Secret) (keys.Ring, error) {
	seals := map[int]keys.Seal{}
	for name, value := range secret.Data {
		digits, isSeal := strings.CutPrefix(name, sealPrefix)
		if !isSeal {
			continue
		}
		number, err := strconv.Atoi(digits)
		if err != nil || strconv.Itoa(number) != digits || len(value) != keys.SealSize {
			return nil, fmt.Errorf("%s is no key: name it %s<number> and give it %d random bytes, or remove it", name, sealPrefix, keys.SealSize)
		}
		seals[number] = keys.Seal(value)
	}
	var ring keys.Ring
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(seals))) {
		ring = append(ring, seals[number])
	}
	return ring, nil
}
