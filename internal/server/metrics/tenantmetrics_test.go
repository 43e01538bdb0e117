package metrics

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestLabels_BeyondTheLimit_AreShared_UntilUnusedNamespacesExpire(t *testing.T) {
	now, forgotten := time.Unix(1e9, 0), 0
	l := labels{lastSeen: map[string]time.Time{}, forget: func(string) { forgotten++ }}
	for i := range MaxNamespaces {
		assert.Equal(t, fmt.Sprint(i), l.of(fmt.Sprint(i), now))
	}

	assert.Equal(t, OtherTenants, l.of("late", now))
	assert.Equal(t, "0", l.of("0", now.Add(retention)))
	assert.Equal(t, "late", l.of("late", now.Add(retention+2*time.Minute)))
	assert.Equal(t, MaxNamespaces-1, forgotten)
}
