// Package redact keeps credentials out of the textual bodies of responses, for hosts that quote a request's headers in
// an error or on a page for debugging. It cannot stop a host that encodes a credential in a way of its own.
package redact

import (
	"bytes"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
)

const (
	// minSecret is the length of the shortest secret that is masked. A shorter one would be found in ordinary text.
	minSecret = 8
	// CodingCost is the memory that a compressed response needs.
	CodingCost = 640 << 10
)

var (
	// textual matches the media types of text, and a missing one. Several ranges may be those of a text.
	textual = regexp.MustCompile(`(?i)^($|text/|message/|multipart/byteranges|image/svg|` +
		`application/[^;]*\b(\w*json\w?|xml|yaml|toml|javascript|graphql|urlencoded)\b)`)
	// compressed does not match "none" or a character set, which some hosts send and clients ignore.
	compressed = regexp.MustCompile(`gzip|deflate|\bbr\b|zstd|compress|\bdc[bz]\b`)
	// ofEncodedBytes matches the headers that no longer hold once a body has been recoded.
	ofEncodedBytes = regexp.MustCompile(`(?i)content-length|accept-ranges|hash|checksum|digest|md5`)

	// escapes are those of HTML, and of JSON as the common encoders write it.
	escapes = []func(string) string{
		html.EscapeString,
		inJSON("", ""),
		inJSON(`/`, `\%c`),         // PHP
		inJSON(`&<>`, `\u%04x`),    // Go
		inJSON(`&<>='`, `\u%04x`),  // Gson
		inJSON(`&<>+'"`, `\u%04X`), // .NET
	}
)

// inJSON returns an encoder that also escapes some further characters, in this format.
func inJSON(coded, format string) func(string) string {
	var pairs []string
	for _, c := range coded {
		pairs = append(pairs, string(c), fmt.Sprintf(format, c))
	}
	return strings.NewReplacer(append(pairs, `\`, `\\`, `"`, `\"`)...).Replace
}

// Forms returns what to search for in a body, given the secrets as they are stored and sent. It has no parts of them,
// which could be a host's name, or the header that all JWTs have in common.
func Forms(secrets []string) []string {
	var forms []string
	for _, secret := range secrets {
		if len(secret) < minSecret {
			continue
		}
		forms = append(forms, secret)
		for _, escape := range escapes {
			forms = append(forms, escape(secret))
		}
	}
	slices.Sort(forms)
	return slices.Compact(forms)
}

// Prepare changes a request so that it accepts only the codings that Body can read.
func Prepare(header http.Header) {
	accepted := header.Values("Accept-Encoding")
	if len(accepted) == 0 {
		return
	}
	chosen := "identity"
	for offer := range strings.SplitSeq(strings.Join(accepted, ","), ",") {
		coding, _, _ := strings.Cut(offer, ";")
		if strings.EqualFold(strings.TrimSpace(coding), "gzip") && header.Get("Range") == "" {
			chosen = strings.TrimSpace(offer)
		}
	}
	header.Set("Accept-Encoding", chosen)
}

// IsText reports whether a response has a body that Body must read.
func IsText(response *http.Response) bool {
	hasBody := response.ContentLength != 0 && response.Request.Method != http.MethodHead &&
		response.StatusCode != http.StatusNotModified
	mediaType := response.Header.Get("Content-Type")
	return hasBody && textual.MatchString(mediaType) && !strings.HasPrefix(mediaType, "application/grpc")
}

// Coding returns how a response is compressed. It is empty if it is not.
func Coding(response *http.Response) string {
	coding := strings.ToLower(strings.Join(response.Header.Values("Content-Encoding"), ", "))
	if !compressed.MatchString(coding) {
		return ""
	}
	return coding
}

// Body masks these Forms in a response's body. It fails if the body is compressed in a way that it cannot read.
func Body(response *http.Response, forms []string) error {
	coding := Coding(response)
	if coding == "" {
		response.Body = body{newStream(response.Body, forms), response.Body}
		return nil
	}
	if response.StatusCode == http.StatusPartialContent {
		return errors.New("it is a part of a compressed text")
	}
	r := &recoder{from: response.Body, forms: forms}
	switch coding { // the constructors fail only for an invalid level
	case "gzip", "x-gzip":
		r.open = func(from io.Reader) (io.Reader, error) { return gzip.NewReader(from) }
		r.encoder, _ = gzip.NewWriterLevel(&r.encoded, gzip.NoCompression)
	case "deflate":
		r.open = func(from io.Reader) (io.Reader, error) { return zlib.NewReader(from) }
		r.encoder, _ = zlib.NewWriterLevel(&r.encoded, zlib.NoCompression)
	default:
		return fmt.Errorf("it is compressed with %.40q, which the proxy has not asked for", coding)
	}
	response.Body = body{r, response.Body}
	response.ContentLength = -1
	maps.DeleteFunc(response.Header, func(name string, _ []string) bool { return ofEncodedBytes.MatchString(name) })
	return nil
}

type body struct {
	io.Reader
	io.Closer
}

// recoder masks a compressed body. The result has the same coding, because a client may save it as it is, but is not
// compressed again, because the sandbox is near.
type recoder struct {
	from  io.Reader
	forms []string
	// open is called by the first Read, because it waits for the body, which must not delay the headers.
	open    func(io.Reader) (io.Reader, error)
	plain   io.Reader
	encoder interface {
		io.WriteCloser
		Flush() error
	}
	encoded bytes.Buffer
	err     error
}

func (r *recoder) Read(into []byte) (int, error) {
	if r.plain == nil && r.err == nil {
		var decoded io.Reader
		decoded, r.err = r.open(r.from)
		r.plain = newStream(decoded, r.forms)
	}
	if r.encoded.Len() == 0 && r.err == nil {
		var n int
		n, r.err = r.plain.Read(into)
		_, _ = r.encoder.Write(into[:n]) // a bytes.Buffer does not fail
		if errors.Is(r.err, io.EOF) {
			_ = r.encoder.Close()
		} else {
			_ = r.encoder.Flush()
		}
	}
	if r.encoded.Len() == 0 {
		return 0, r.err
	}
	return r.encoded.Read(into)
}
