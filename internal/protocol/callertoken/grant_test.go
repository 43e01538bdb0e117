package callertoken

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

func TestGrant_OpensOnlyUnchanged_WithItsKey_AndInTime(t *testing.T) {
	now, seal, holder := time.Unix(1000, 0), keys.Seal{1}, Holder{Credential: "secret"}
	own := Grant{Namespace: "team", Claim: "a", UID: "1", Resumes: true}
	link := own.Link(v1alpha1.PreviewLinkRequest{Port: 3000, ExpirationSeconds: 60}, now)
	token := link.Token(seal, holder)

	opened, by, err := OpenGrant(keys.Ring{{2}, seal}, token, now.Add(59*time.Second))
	require.NoError(t, err)
	assert.Equal(t, Grant{Namespace: "team", Claim: "a", UID: "1", Port: 3000, Expires: 1060}, opened)
	assert.Equal(t, holder, by)

	_, _, err = OpenGrant(keys.Ring{seal}, token, now.Add(time.Minute))
	require.ErrorIs(t, err, errExpiredGrant)
	_, _, err = OpenGrant(keys.Ring{{2}}, token, now)
	require.ErrorIs(t, err, errInvalidGrant)

	widened, _, _ := strings.Cut(own.Token(seal, holder), ".")
	_, sealed, _ := strings.Cut(token, ".")
	for _, forged := range []string{widened + "." + sealed, token[:len(token)-4], widened + "." + seal.ID() + ".", "sbx_", ""} {
		_, _, err = OpenGrant(keys.Ring{seal}, forged, now)
		assert.ErrorIs(t, err, errInvalidGrant, forged)
	}
}

func TestKey_HasTheFormThatE2BAccepts_AndNamesItsObject(t *testing.T) {
	key := Key{Namespace: "team", Name: "ci", Runtime: "my-agent"}
	text := key.New()
	assert.Regexp(t, "^e2b_[0-9a-f]+$", text)
	assert.NotEqual(t, text, key.New())
	read, ok := ReadKey(text)
	assert.True(t, ok)
	assert.Equal(t, key, read)
	for _, other := range []string{"e2b_00", "e2b_xyz", text[4:], Key{"team", "../x", "a"}.New(), Key{"team", "", "a"}.New()} {
		_, ok := ReadKey(other)
		assert.False(t, ok, other)
	}
}
