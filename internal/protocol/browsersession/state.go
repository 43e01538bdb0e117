// Package browsersession is what the server, the init container and a browser agree on about a signed-in session: its format, its files and its calls. It
// refuses to import Kubernetes, because sandbox-tools imports it, and never puts a cookie or a token into an error.
package browsersession

import (
	"slices"
	"strings"
	"time"
)

// MaxBytes is how large a State may be as JSON.
const MaxBytes = 512 << 10

// State is what a browser needs to be signed in. Its JSON is Playwright's storage state, so that images with Playwright can read it as it is.
type State struct {
	Cookies []Cookie `json:"cookies"`
	Origins []Origin `json:"origins"`
}

// Cookie is one cookie.
type Cookie struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Domain string `json:"domain"` // begins with a dot if the hosts below it get the cookie too
	Path   string `json:"path"`
	// Expires is in seconds since 1970; -1 if the cookie lasts as long as the browser runs.
	Expires  float64 `json:"expires"`
	HTTPOnly bool    `json:"httpOnly"`
	Secure   bool    `json:"secure"`
	SameSite string  `json:"sameSite"`
}

// Origin is the local storage of one origin.
type Origin struct {
	Origin       string `json:"origin"`
	LocalStorage []Item `json:"localStorage"`
}

// Item is an entry of local storage.
type Item struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Empty says whether the state could sign nobody in.
func (s *State) Empty() bool { return len(s.Cookies)+len(s.Origins) == 0 }

// latestExpiry is far beyond what browsers keep, and within what a time of the API can say.
const latestExpiry = 1e11

// ExpiresAt is when the last cookie expires; zero if something in the state never does.
func (s *State) ExpiresAt() time.Time {
	var last float64
	for _, cookie := range s.Cookies {
		if cookie.Expires <= 0 || cookie.Expires > latestExpiry {
			return time.Time{}
		}
		last = max(last, cookie.Expires)
	}
	if last == 0 || len(s.Origins) > 0 {
		return time.Time{}
	}
	return time.Unix(int64(last), 0)
}

// Within says whether a host, or a cookie's domain, is one of these domains or below one.
func Within(domains []string, host string) bool {
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+host, "."+domain) })
}
