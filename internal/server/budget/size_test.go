package budget

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestSize_IsCloseToWhatTheHeapHolds(t *testing.T) {
	heap := func() int {
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		return int(memory.HeapAlloc)
	}
	var labels strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&labels, `"label-%d": "",`, i)
	}
	for name, text := range map[string]string{
		"a long string": `{"status": {"message": "` + strings.Repeat("a", 60_000) + `"}}`,
		"empty strings": `{"spec": {"recipe": {"start": [` + strings.Repeat(`"",`, 20_000) + `""]}}}`,
		"empty structs": `{"spec": {"recipe": {"steps": [` + strings.Repeat(`{},`, 2000) + `{}]}}}`,
		"a map":         `{"metadata": {"labels": {` + labels.String() + `"": ""}}}`,
	} {
		before := heap()
		builds := make([]v1alpha1.SandboxBuild, 50)
		for i := range builds {
			require.NoError(t, json.Unmarshal([]byte(text), &builds[i]))
		}
		assert.InEpsilon(t, heap()-before, Size(builds), 0.33, name)
	}
}
