package patterns

import (
	_ "crypto/sha256" // for digests in image references
	_ "crypto/sha512"
	"errors"
	"fmt"
	"strings"

	"github.com/distribution/reference"
)

// Image is a pattern of image references.
type Image struct {
	// text is normalised. It is a prefix if open is true, and otherwise a repository, perhaps with a tag or a digest.
	text string
	open bool
}

const imageExample = "such as registry.example.com/team-a/*"

// ParseImage parses a registry, a repository, or a repository with a tag or a digest. The last two may be cut short by
// a final *.
func ParseImage(text string) (Image, error) {
	prefix, open := strings.CutSuffix(text, "*")
	registry, _, hasPath := strings.Cut(prefix, "/")
	host, _, hasPort := strings.Cut(registry, ":")
	switch {
	case strings.Contains(prefix, "*"), open && !hasPath:
		return Image{}, errors.New("may have * only at its end, after the registry and a slash, " + imageExample +
			hubHint(text, host))
	case !strings.Contains(host, ".") && host != "localhost" && (!hasPort || !hasPath): // node:22 is no host and port
		return Image{}, errors.New("must begin with a registry's host, " + imageExample + hubHint(text, host))
	case !hasPath:
		prefix += "/"
		open = true
	}

	// A prefix is normalised as the beginning of a whole reference.
	whole := prefix
	if open {
		whole += "x"
	}
	named, err := reference.ParseNormalizedNamed(whole)
	if err != nil {
		return Image{}, fmt.Errorf("%w: write a pattern %s", err, imageExample)
	}
	if !open {
		return Image{text: pulledAs(named)}, nil
	}
	if prefix == registry+"/" { // the normalised form of a short name would cover only the default namespace
		return Image{text: reference.Domain(named) + "/", open: true}, nil
	}
	return Image{text: strings.TrimSuffix(named.String(), "x"), open: true}, nil
}

// hubHint says how to write a pattern that lacks only Docker Hub's host; empty for any other.
func hubHint(text, host string) string {
	const hub = "docker.io"
	if strings.Contains(host, ".") {
		return ""
	}
	whole := text
	if prefix, open := strings.CutSuffix(text, "*"); open {
		whole = prefix + "x"
	}
	if named, err := reference.ParseNormalizedNamed(whole); err != nil || reference.Domain(named) != hub {
		return ""
	}
	return ". For Docker Hub, write " + hub + "/" + text
}

// Matches reports whether the pattern covers an image reference, which need not be normalised.
func (p Image) Matches(image string) bool {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return false
	}
	pulled := pulledAs(reference.TagNameOnly(named))
	if p.open {
		return strings.HasPrefix(pulled, p.text)
	}
	return p.text == pulled || p.text == named.Name()
}

// NormalizeImage returns the reference that a node pulls for an image. It returns an invalid reference unchanged.
func NormalizeImage(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image
	}
	return pulledAs(reference.TagNameOnly(named))
}

// pulledAs leaves out a tag beside a digest, because a pull ignores it. Otherwise a permitted tag would let any digest pass.
func pulledAs(named reference.Named) string {
	if digested, ok := named.(reference.Digested); ok {
		return named.Name() + "@" + digested.Digest().String()
	}
	return named.String()
}
