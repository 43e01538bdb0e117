// Package interned stores equal values once. It is for caches of many similar objects, such as the claims of one class. The values that it returns
// are part of many objects, so nobody may change them. Cached objects are copied before a change anyway.
package interned

import (
	"crypto/sha256"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
)

// stored holds the values that were used last. A value that it has dropped is stored again at its next use.
var stored = lru.New(4096)

// maxSize is the encoded size of the largest value that is stored. So what no object uses any more takes some 100 MB at most, whatever people write.
const maxSize = 8 << 10

// Text returns the stored string that equals s. It is for strings of which there are few, such as the names of kinds.
func Text(s string) string {
	if len(s) > maxSize {
		return s
	}
	if known, ok := stored.Get(s); ok {
		return known.(string)
	}
	s = strings.Clone(s) // s may be part of a longer string, which would stay in memory
	stored.Add(s, s)
	return s
}

// hashOf is the key of a value of type T: the hash of its encoding.
type hashOf[T any] struct{ sum [sha256.Size]byte }

// Of returns the stored value that has the same encoding. The encoding must contain the whole value, as it does for API types.
func Of[T any](value T) T {
	return intern(value, func() T { return value })
}

// Labels returns the stored map that equals these labels. It is for labels that several objects have.
func Labels(labels map[string]string) map[string]string {
	return intern(labels, func() map[string]string { return Keys(labels) })
}

// Keys returns a new map of the labels, which shares only the keys. It is for labels that only one object has.
func Keys(labels map[string]string) map[string]string {
	if labels == nil {
		return nil
	}
	out := make(map[string]string, len(labels))
	for key, value := range labels {
		out[Text(key)] = value
	}
	return out
}

// Owners returns owner references whose strings are shared, except for the UIDs.
func Owners(owners []metav1.OwnerReference) []metav1.OwnerReference {
	owners = slices.Clone(owners) // they may be shared already
	for i := range owners {
		o := &owners[i]
		o.APIVersion, o.Kind, o.Name = Text(o.APIVersion), Text(o.Kind), Text(o.Name)
	}
	return owners
}

// intern returns the stored value that has the same encoding. If there is none, it stores what create returns.
func intern[T any](value T, create func() T) T {
	encoded, err := encode(&value)
	if err != nil || len(encoded) > maxSize {
		return value
	}
	key := hashOf[T]{sha256.Sum256(encoded)}
	if known, ok := stored.Get(key); ok {
		return known.(T)
	}
	created := create()
	stored.Add(key, created)
	return created
}

// encode uses protobuf if the type has it, because it is faster than JSON.
func encode(value any) ([]byte, error) {
	if message, ok := value.(interface{ Marshal() ([]byte, error) }); ok {
		return message.Marshal()
	}
	return json.Marshal(value)
}

// Conditions shares the strings of conditions. It shares the message only if the condition is True, because other messages differ between objects.
func Conditions(conditions []metav1.Condition) {
	for i := range conditions {
		c := &conditions[i]
		c.Type, c.Status, c.Reason = Text(c.Type), metav1.ConditionStatus(Text(string(c.Status))), Text(c.Reason)
		if c.Status == metav1.ConditionTrue {
			c.Message = Text(c.Message)
		}
	}
}
