package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAssess_UnschedulableBecauseOfTheVolume_SaysSo(t *testing.T) {
	for message, begins := range map[string]string{
		"1 node(s) didn't match pod affinity rules":               "^the workspace volume is ReadWriteOnce",
		"1 node(s) didn't match PersistentVolume's node affinity": "^the workspace volume is tied to a node",
		"1 node(s) didn't match Pod's node affinity/selector":     "^1 node",
	} {
		got := Assess(Observed{Pod: PodObserved{Name: "pod", Unschedulable: message}}).Message
		assert.Regexp(t, begins, got)
		assert.Contains(t, got, message)
	}
}
