package interned

import (
	"math"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// one says whether two strings are one in memory.
func one(a, b string) bool { return a == b && unsafe.StringData(a) == unsafe.StringData(b) }

func TestText(t *testing.T) {
	first := Text(strings.Repeat("a", 40))
	assert.True(t, one(first, Text(strings.Repeat("a", 40))))
}

func TestOf(t *testing.T) {
	type other struct{ Name string }
	owner := func(name string) *metav1.OwnerReference { return &metav1.OwnerReference{Name: name} }
	first := Of(owner("a"))
	assert.Same(t, first, Of(owner("a")))
	assert.NotSame(t, first, Of(owner("b")))
	assert.Equal(t, owner("b"), Of(owner("b")))
	assert.Nil(t, Of[*metav1.OwnerReference](nil))
	assert.Equal(t, struct{ Name string }{"x"}, Of(struct{ Name string }{"x"}))
	assert.Equal(t, other{"x"}, Of(other{"x"}), "another type's value of the same JSON is another value")
	assert.True(t, math.IsNaN(Of(math.NaN())), "what cannot be encoded stays as it is")

	spec := func(image string) corev1.PodSpec {
		return corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}
	}
	a, again, b := Of(spec("a")), Of(spec("a")), Of(spec("b"))
	assert.Same(t, &a.Containers[0], &again.Containers[0])
	assert.Equal(t, spec("b"), b)
}

func TestLabels(t *testing.T) {
	labels := func(value string) map[string]string { return map[string]string{strings.Repeat("k", 40): value} }
	first, again, other := Labels(labels("v")), Labels(labels("v")), Labels(labels("w"))
	assert.Equal(t, labels("v"), first)
	assert.Equal(t, reflect.ValueOf(first).Pointer(), reflect.ValueOf(again).Pointer())
	assert.Equal(t, labels("w"), other)
	for key := range first {
		for others := range other {
			assert.True(t, one(key, others))
		}
	}
	assert.Nil(t, Labels(nil))
}

func TestConditions(t *testing.T) {
	conditions := func() []metav1.Condition {
		return []metav1.Condition{
			{Type: strings.Repeat("t", 40), Status: metav1.ConditionTrue, Reason: "r", Message: strings.Repeat("m", 40)},
			{Type: "u", Status: metav1.ConditionFalse, Reason: "s", Message: strings.Repeat("n", 40)},
		}
	}
	first, second := conditions(), conditions()
	Conditions(first)
	Conditions(second)
	assert.Equal(t, conditions(), first)
	assert.True(t, one(first[0].Type, second[0].Type))
	assert.True(t, one(first[0].Message, second[0].Message))
	assert.False(t, one(first[1].Message, second[1].Message), "what one claim waits for is its own")
}

// Values stay in memory after their last user has gone, so that anybody who may write large ones could fill it.
func TestLargeValue_IsNotStored(t *testing.T) {
	long := func() string { return strings.Repeat("a", maxSize+1) }
	assert.False(t, one(Text(long()), Text(long())))
	owner := func() *metav1.OwnerReference { return &metav1.OwnerReference{Name: long()} }
	first := Of(owner())
	assert.Equal(t, owner(), first)
	assert.NotSame(t, first, Of(owner()))
}
