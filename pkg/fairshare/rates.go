package fairshare

import (
	"golang.org/x/time/rate"
	"k8s.io/utils/lru"
)

// Rates limits how often each caller may do something.
type Rates struct{ buckets *lru.Cache }

// NewRates remembers this many callers, and forgets the one that was silent longest.
func NewRates(remembered int) Rates { return Rates{lru.New(remembered)} }

// Allow reports whether a caller, who may do it perSecond times a second after burst at once, may do it now.
func (r Rates) Allow(caller any, perSecond, burst int) bool {
	bucket, known := r.buckets.Get(caller)
	if !known {
		bucket = rate.NewLimiter(rate.Limit(perSecond), burst)
		r.buckets.Add(caller, bucket)
	}
	return bucket.(*rate.Limiter).Allow()
}

// Exhausted reports whether Allow would return false, and counts nothing.
func (r Rates) Exhausted(caller any) bool {
	bucket, known := r.buckets.Get(caller)
	return known && bucket.(*rate.Limiter).Tokens() < 1
}
