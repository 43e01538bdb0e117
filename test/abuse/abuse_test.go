// Package abuse plays a hostile tenant, and a pod without any credentials, against a server with its shipped limits, while another tenant's agents
// work. The server must live, and serve them. It refuses to attack Kubernetes itself: what it creates there is little, and is deleted again.
//
// The short form says whether the server lives. `make test-abuse` also says whether the others' acquires take longer than usual.
package abuse

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/images/attacker/flood"
)

var duration = flag.Duration("duration", 20*time.Second, "how long the agents work, with and without attacks")

// roundLength is how long a calm phase and the attacks after it take together. From two rounds on, times are judged.
const roundLength = 2 * time.Minute

func TestHostileTenant_ServerLives_AndServesTheOthers(t *testing.T) {
	s := install(t)
	v := newVictim(s)
	h := newHostile(s, v.namespace)
	r := &report{limit: s.memoryLimit()}
	defer func() { t.Logf("\n%s", r) }()

	rounds := max(1, int(*duration/roundLength))
	length := *duration / time.Duration(rounds)
	for round := range rounds {
		if round > 0 {
			h.clear() // so that it begins anew
		}
		v.during(calm, func() { pause(t, length/4) })
		if round == 0 {
			r.usualMemory = s.peakMemory()
		}
		v.during(attacked, func() { r.attacks = flood.Merge(r.attacks, h.attack(length-length/4)) })
		r.mostMemory = s.peakMemory()
	}
	r.times = v.finish()

	s.neverEnded()
	assert.Less(t, r.mostMemory, r.limit)
	for _, attack := range r.attacks {
		assert.True(t, answered(attack), "%s: the server was not reached, so nothing is proved", attack.Name)
	}
	s.hoardsStreams()
	if rounds > 1 {
		assert.Empty(t, r.times.starved())
	}
}

// pause lets the agents work for a while: there is no state that would say that they worked for long enough.
func pause(t *testing.T, lasts time.Duration) {
	t.Helper()
	select {
	case <-time.After(lasts):
	case <-t.Context().Done():
		require.NoError(t, t.Context().Err())
	}
}
