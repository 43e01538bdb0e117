package meter

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestProfile_CountsOnlyTheTimeOfTheWork(t *testing.T) {
	before := map[int]process{
		1: {name: "init", cpu: 5},
		2: {name: "shim", parent: 1, cpu: 100},
		3: {name: "tools", parent: 2, cpu: 30},
		4: {name: "bash", parent: 3, cpu: 7},
		5: {name: "kubelet", parent: 1, cpu: 1000},
	}
	after := map[int]process{
		1: {name: "init", cpu: 5},
		2: {name: "shim", parent: 1, cpu: 100 + 30 + 7 + 3}, // it has waited for the two that ended
		3: {name: "tools", parent: 2, started: 9, cpu: 4},   // another process with that ID
		5: {name: "kubelet", parent: 1, cpu: 1093},
	}
	profile := Profile{}
	profile.addBetween(before, after)

	assert.Equal(t, Profile{"init": 0, "shim": 3, "tools": 4, "kubelet": 93}, profile)
	assert.Equal(t, []string{"kubelet", "tools"}, profile.Busiest(0.04))
}
