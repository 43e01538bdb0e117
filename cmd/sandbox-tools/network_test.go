package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestPrepare_TheWaitEnds(t *testing.T) {
	strict, lenient := &network{}, &network{onlyReport: true, proxy: "proxy:3128", bundle: t.TempDir()}
	assert.Zero(t, strict.finish(nil, nil))
	assert.Equal(t, task.ReasonEgressNotIsolated, strict.finish(nil, canary.ErrReached).Reason)
	assert.Equal(t, task.ReasonWaitingForEgressProxy, lenient.finish(nil, assert.AnError).Reason)
	assert.Equal(t, task.Answer{Finding: "NotEnforced"}, lenient.finish(nil, canary.ErrReached))
	assert.FileExists(t, filepath.Join(lenient.bundle, trust.JavaFile))
	lenient.bundle += "/missing"
	assert.Equal(t, task.ReasonFileError, lenient.finish(nil, nil).Reason)
}
