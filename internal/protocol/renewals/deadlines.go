package renewals

import "time"

// The gateway reuses the answer of an acquire for further calls, and reports them afterwards.

// A revoked token or right must stop working within ten seconds. These two caches are in series, and a second is left to spare.
const (
	// MaxReviewAge is how long the server remembers the reviews of a token and its rights for the gateway.
	MaxReviewAge = 5 * time.Second
	// MaxReuse is how long the gateway may reuse an answer.
	MaxReuse = 4 * time.Second
)

// OutageGrace is how long a connection to a sandbox stays open while its caller's rights cannot be checked.
const OutageGrace = 5 * time.Minute
