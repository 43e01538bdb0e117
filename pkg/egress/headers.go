package egress

import (
	"encoding/base64"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/internal/redact"
)

var (
	// misleading begin the names of headers by which a host would take a request for another, or for somebody else's.
	misleading = []string{
		"forwarded", "x-forwarded-", "x-real-ip", "true-client-ip", "x-host", "x-original-", "x-rewrite-", "x-http-", "x-method-override", "proxy",
		"content-length", "transfer-encoding",
	}
	// clientCredentials are the headers in which services commonly take a credential. Many take it in more than one.
	clientCredentials = []string{"authorization", "cookie", "x-api-key", "api-key", "apikey", "x-auth-token", "private-token", "x-goog-api-key"}
)

// minSecret is the length of the shortest credential that is searched for in answers. A shorter one would be found in every date.
const minSecret = 4

// headerFilter puts the credentials into one request, and keeps them out of its answer.
type headerFilter struct {
	keepClientCredentials bool
	added                 map[string]string // by the header's name
	secrets               []string          // as they are stored, and as they are sent
	inBodies              []string          // the same, as a body may have them
}

func newHeaderFilter(credentials fs.FS, injections []rules.Injection, keepClientCredentials bool) (*headerFilter, error) {
	f := &headerFilter{keepClientCredentials: keepClientCredentials, added: map[string]string{}}
	for _, how := range injections {
		secret, found := readSecret(credentials, how.Secret)
		switch {
		case !found:
			return nil, rules.CredentialMissing.Refuse("%s", how.Secret.Missing())
		case how.Header != "":
			f.added[how.Header] = secret
		case how.Username != "":
			encoded := base64.StdEncoding.EncodeToString([]byte(how.Username + ":" + secret))
			f.added["Authorization"] = "Basic " + encoded
			f.hide(strings.TrimRight(encoded, "="))
		default:
			f.added["Authorization"] = "Bearer " + secret
		}
		f.hide(secret[strings.LastIndexByte(secret, ' ')+1:]) // without a scheme such as "Token"
		f.hide(secret)
	}
	f.inBodies = redact.Forms(f.secrets)
	return f, nil
}

func (f *headerFilter) hide(secret string) {
	if len(secret) >= minSecret {
		f.secrets = slices.Compact(append(f.secrets, secret, url.QueryEscape(secret)))
	}
}

func readSecret(credentials fs.FS, secret rules.Secret) (string, bool) {
	content, err := fs.ReadFile(credentials, secret.File())
	value := strings.TrimSpace(string(content))
	return value, err == nil && value != "" && !strings.ContainsFunc(value, unicode.IsControl)
}

// plainName is a header's name as the most lenient servers read it.
func plainName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return '-'
	}, name)
}

// adds reports whether a credential is sent in a header of this name, however it is spelled.
func (f *headerFilter) adds(name string) bool {
	for added := range f.added {
		if plainName(added) == plainName(name) {
			return true
		}
	}
	return false
}

// checkRequest refuses a credential that would be removed and not replaced, because the host would then answer as it
// does a stranger. Cookies are removed silently: the scripts of most pages set some.
func (f *headerFilter) checkRequest(header http.Header, host string) error {
	if f.keepClientCredentials || len(f.added) > 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(header)) {
		plain := plainName(name)
		if plain != "cookie" && slices.Contains(clientCredentials, plain) && header[name][0] != "" {
			return rules.OwnCredential.Refuse("the sandbox may not send a credential of its own to %s: leave out the "+
				"header %s, or ask for kubectl sandbox allow %[1]s --own-credentials, then use a new sandbox", host, name)
		}
	}
	return nil
}

func (f *headerFilter) cleanRequest(header http.Header) {
	maps.DeleteFunc(header, func(name string, _ []string) bool {
		name = plainName(name)
		return f.adds(name) || slices.ContainsFunc(misleading, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) ||
			!f.keepClientCredentials && slices.Contains(clientCredentials, name)
	})
	for name, value := range f.added {
		header.Set(name, value)
	}
}

func (f *headerFilter) cleanAnswer(header http.Header) {
	header.Del("Alt-Svc") // it leads to QUIC, which would not pass
	if !f.keepClientCredentials {
		header.Del("Set-Cookie") // a session that the credential has opened is as good as the credential
	}
	maps.DeleteFunc(header, func(_ string, values []string) bool {
		return slices.ContainsFunc(values, func(value string) bool { return f.redact(value) != value })
	})
}

func (f *headerFilter) redact(text string) string {
	for _, secret := range f.secrets {
		text = strings.ReplaceAll(text, secret, "[credential]")
	}
	return text
}
