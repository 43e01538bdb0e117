package acquire

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestLater_AWatchThatLags_NeverSetsAClaimBack(t *testing.T) {
	state := func(meta metav1.ObjectMeta) *sandbox.SandboxClaim { return &sandbox.SandboxClaim{ObjectMeta: meta} }
	older := state(metav1.ObjectMeta{UID: "a", ResourceVersion: "9"})
	newer := state(metav1.ObjectMeta{UID: "a", ResourceVersion: "10"})
	assert.Same(t, newer, later(older, newer))
	assert.Same(t, newer, later(newer, older))
	assert.Nil(t, later(older, state(metav1.ObjectMeta{UID: "b", ResourceVersion: "11"})), "another claim is read")
	assert.Nil(t, later(older, nil), "a claim that was deleted is read")
	assert.Nil(t, later(nil, newer))
}
