package fairshare

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// takeAll takes slots until there are no more for this holder.
func takeAll(l *Limit[string], holder string) int {
	n := 0
	for l.Take(holder) {
		n++
	}
	return n
}

func TestLimit_OneHolder_GetsHalf(t *testing.T) {
	for slots, want := range map[int]int{0: 0, 1: 1, 2: 1, 10: 5, 1000: 500} {
		require.Equal(t, want, takeAll(New[string](slots), "a"), "of %d places", slots)
	}
}

func TestLimit_GreedyHolders_LeaveRoomForOthers(t *testing.T) {
	l := New[string](100)
	require.Equal(t, 50, takeAll(l, "a"))
	require.Equal(t, 25, takeAll(l, "b"))
	require.True(t, l.Take("c"))
	require.False(t, l.Take("a"))
}

func TestLimit_ReturnedPlaces_AreFreeAgain(t *testing.T) {
	l := New[string](4)
	require.Equal(t, 2, takeAll(l, "a"))
	l.Return("a")
	require.True(t, l.Take("a"))
	l.Return("a")
	l.Return("a")
	require.Empty(t, l.by, "nothing is remembered of a holder without places")
	require.Equal(t, 2, takeAll(l, "b"))
}
