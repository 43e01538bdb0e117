package fairshare

import (
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/utils/lru"
)

// Rates limits how often each caller may do something.
type Rates struct{ buckets *lru.Cache }

// NewRates remembers this many callers, and forgets the one that was silent longest.
func NewRates(remembered int) Rates { return Rates{lru.New(remembered)} }

// Allow says whether a caller, who may do it perSecond times a second after burst at once, may do it now.
func (r Rates) Allow(caller any, perSecond, burst int) bool {
	bucket, known := r.buckets.Get(caller)
	if !known {
		bucket = flowcontrol.NewTokenBucketPassiveRateLimiter(float32(perSecond), burst)
		r.buckets.Add(caller, bucket)
	}
	return bucket.(flowcontrol.PassiveRateLimiter).TryAccept()
}
