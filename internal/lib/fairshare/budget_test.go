package fairshare

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBudget_Full_TheLargestHolderGivesWay(t *testing.T) {
	b := NewBudget[string](10)
	var evicted []string
	take := func(holder, name string, size int) bool {
		_, ok := b.Take(holder, size, func() { evicted = append(evicted, name) })
		return ok
	}
	for _, name := range []string{"a1", "a2", "a3", "a4"} {
		require.True(t, take("a", name, 2))
	}
	require.True(t, take("b", "b1", 2))
	assert.False(t, take("a", "a5", 1), "the largest holder gets no more")
	assert.True(t, take("c", "c1", 3))
	assert.Equal(t, []string{"a1", "a2"}, evicted)
	assert.False(t, take("b", "b2", 2), "equal holders do not preempt each other")
	assert.Equal(t, 9, b.Used())
}

func TestBudget_ReleasedTwiceOrAfterItsEviction_CountsOnce(t *testing.T) {
	b := NewBudget[string](2)
	var first func()
	first = b.Force("a", 1, func() { first() })
	second := b.Force("a", 1, func() {})
	first()
	assert.Equal(t, 1, b.Used())
	second()
	second()
	assert.Zero(t, b.Used())
	assert.Empty(t, b.accounts)
}

func TestLimit_WithAGuarantee_AdmitsANewcomerWhenFull(t *testing.T) {
	l := NewWithGuarantee[string](8, 2)
	for _, holder := range []string{"a", "b", "c", "d"} {
		takeAll(l, holder)
	}
	assert.Equal(t, 2, takeAll(l, "newcomer"))
}
