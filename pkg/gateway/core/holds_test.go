package core

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

var (
	unauthorized = apierrors.NewUnauthorized("revoked")
	withoutRole  = apierrors.NewForbidden(v1alpha1.Resource("sandboxclaims"), "claim",
		errors.New(`alice cannot create resource "sandboxclaims/touch" in API group "sandbox.omnia"`))
	unavailable = apierrors.NewServiceUnavailable("no endpoints")
)

func TestRevocation_FitsIntoTheDocumentedTenSeconds(t *testing.T) {
	assert.Less(t, renewals.MaxReviewAge+holdInterval, 10*time.Second)
}

func TestAccess_OutlastsAnOutage_ButNotForEver(t *testing.T) {
	type touch struct {
		at  time.Duration
		err error
	}
	const grace = renewals.OutageGrace
	for name, tt := range map[string]struct {
		inconclusive bool
		touches      []touch
		last         error
	}{
		"its claim is gone": {touches: []touch{{0, &sandboxclient.GoneError{}}}, last: ErrGone},
		"an outage that goes on": {touches: []touch{{0, unavailable}, {grace - 1, unavailable}, {grace, unavailable}},
			last: errUnverified},
		"two outages":             {touches: []touch{{grace - 2, unavailable}, {grace - 1, nil}, {grace, unavailable}}},
		"a revocation during one": {touches: []touch{{0, unavailable}, {1, unauthorized}}, last: errRevoked},
		"roles unknown after one": {touches: []touch{{0, unavailable}, {restartGrace, withoutRole}, {restartGrace + 1, withoutRole}},
			last: errRevoked},
		"a token that may be old":  {inconclusive: true, touches: []touch{{0, unauthorized}, {grace, unauthorized}}},
		"a revocation after a 429": {touches: []touch{{0, apierrors.NewTooManyRequests("", 1)}, {1, withoutRole}}, last: errRevoked},
	} {
		began := time.Unix(1000, 0)
		seen := access{conclusive: !tt.inconclusive, confirmed: began}
		var ended error
		for _, touch := range tt.touches {
			require.NoError(t, ended, name)
			ended = seen.update(touch.err, began.Add(touch.at))
		}
		assert.Equal(t, tt.last, ended, name)
	}
}
