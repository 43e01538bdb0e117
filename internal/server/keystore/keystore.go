// Package keystore reads the server's own keys from their Secret, writes the first if there are none, and rotates those that sign session tokens. It never
// changes a key, and never removes a seal.
package keystore

import (
	"bytes"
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
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

const (
	// SecretName is the Secret in the server's namespace.
	SecretName = "sandbox-keys"
	sealPrefix = "seal-"
	signPrefix = "sign-"
	// Interval is the time between two reads of the Secret.
	Interval = 10 * time.Second
)

// Store has the keys as they were last read.
type Store struct {
	secrets corev1client.SecretInterface
	clock   clock.PassiveClock
	last    atomic.Pointer[content]
}

// content is what the Secret holds.
type content struct {
	ring    keys.Ring
	signers keys.Signers
	numbers []int // of the signers
}

// Open reads the keys. Replicas that miss one race to write it, and all use the winner's.
func Open(ctx context.Context, secrets corev1client.SecretInterface) (*Store, error) {
	s := &Store{secrets: secrets, clock: clock.RealClock{}}
	if err := s.read(ctx); err != nil && s.last.Load() == nil { // Run repeats a rotation that failed
		return nil, fmt.Errorf("reading the server's keys from Secret %s: %w", SecretName, err)
	}
	return s, nil
}

// Ring gives the seals.
func (s *Store) Ring() keys.Ring { return s.last.Load().ring }

// Signers gives the keys of session tokens.
func (s *Store) Signers() keys.Signers { return s.last.Load().signers }

// Run follows the Secret until ctx ends.
func (s *Store) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := s.read(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Reading the server's keys; the earlier ones stay in use", "secret", SecretName)
		}
	}, Interval)
}

func (s *Store) read(ctx context.Context) error {
	lostRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	return retry.OnError(retry.DefaultRetry, lostRace, func() error {
		secret, err := s.secrets.Get(ctx, SecretName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			secret, err = s.secrets.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: SecretName}}, metav1.CreateOptions{})
		}
		if err != nil {
			return err
		}
		found, err := s.load(secret)
		if err != nil {
			return err
		}
		data := found.renewed(secret.Data, s.clock.Now())
		if maps.EqualFunc(data, secret.Data, bytes.Equal) {
			return nil
		}
		secret.Data = data
		if _, err := s.secrets.Update(ctx, secret, metav1.UpdateOptions{}); err != nil {
			return err
		}
		klog.FromContext(ctx).Info("Wrote the server's keys", "secret", klog.KObj(secret), "keys", slices.Sorted(maps.Keys(data)), "newSeal", len(found.ring) == 0)
		_, err = s.load(secret)
		return err
	})
}

// load parses the Secret, and puts its keys to use if it has both kinds.
func (s *Store) load(secret *corev1.Secret) (*content, error) {
	ring, _, bad := numbered(secret, sealPrefix, func(value []byte) (seal keys.Seal, ok bool) {
		copy(seal[:], value)
		return seal, len(value) == keys.SealSize
	})
	if bad != "" {
		return nil, fmt.Errorf("%s is not a valid key: name it %s<number> and give it %d random bytes, or remove it", bad, sealPrefix, keys.SealSize)
	}
	signers, numbers, bad := numbered(secret, signPrefix, keys.ParseSigner)
	if bad != "" {
		return nil, fmt.Errorf("%s is not a signing key that the server wrote: remove it", bad)
	}
	found := &content{ring: ring, signers: signers, numbers: numbers}
	if len(ring) > 0 && len(signers) > 0 {
		s.last.Store(found)
	}
	return found, nil
}

// renewed is the Secret's data with the keys that are missing or due, and without those that are no longer needed.
func (c *content) renewed(data map[string][]byte, now time.Time) map[string][]byte {
	out := maps.Collect(maps.All(data))
	if len(c.ring) == 0 {
		var seal keys.Seal
		_, _ = rand.Read(seal[:]) // it never fails
		out[sealPrefix+"1"] = seal[:]
	}
	if c.signers.Due(now) {
		next := 1
		if len(c.numbers) > 0 {
			next += c.numbers[0]
		}
		out[signPrefix+strconv.Itoa(next)] = keys.NewSigner(now).PEM()
	}
	for _, number := range c.numbers[len(c.signers.Needed(now)):] {
		delete(out, signPrefix+strconv.Itoa(number))
	}
	return out
}

// numbered gives the keys <prefix><number> and their numbers, the highest first, or the name of one that is damaged.
func numbered[T any](secret *corev1.Secret, prefix string, parse func([]byte) (T, bool)) (values []T, numbers []int, bad string) {
	found := map[int]T{}
	for name, text := range secret.Data {
		digits, fits := strings.CutPrefix(name, prefix)
		if !fits {
			continue
		}
		number, _ := strconv.Atoi(digits)
		value, ok := parse(text)
		if !ok || strconv.Itoa(number) != digits {
			return nil, nil, name
		}
		found[number] = value
	}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(found))) {
		values, numbers = append(values, found[number]), append(numbers, number)
	}
	return values, numbers, ""
}
