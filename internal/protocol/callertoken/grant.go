package callertoken

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"path"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

const (
	grantPrefix  = "sbx_"
	grantPurpose = "sandbox token"
	// defaultLinkLifetime is for a request that sets no expirationSeconds.
	defaultLinkLifetime = time.Hour
	// maxRenewal is how long a renewal token outlives the token that it was issued for.
	maxRenewal = 24 * time.Hour
)

var (
	encoding = base64.RawURLEncoding.Strict()

	errInvalidGrant = errors.New("the token is not valid")
	errExpiredGrant = errors.New("the link has expired")
)

// Grant says what a token for one sandbox opens. Everybody who has the token can read it, and nobody can change it.
type Grant struct {
	Namespace string    `json:"n"`
	Runtime   string    `json:"r"`
	Session   string    `json:"s"`
	Handle    string    `json:"h"`
	Claim     string    `json:"c"`
	UID       types.UID `json:"u"`
	// ToolPort is the name of the tool server's port.
	ToolPort string `json:"t"`
	// PreviewAddress is the class's toolServer.previewAddress.
	PreviewAddress v1alpha1.PreviewAddress `json:"a,omitempty"`
	// Resumes lets a request resume the sandbox.
	Resumes bool `json:"w,omitempty"`
	// Port and Expires, in Unix seconds, are set for a link. It opens only the preview of that port.
	Port    int32 `json:"p,omitempty"`
	Expires int64 `json:"e,omitempty"`
	// Renewal is set for a renewal token. It opens nothing, and only keeps the claim in use for calls that have begun.
	Renewal bool `json:"l,omitempty"`
	// Files and Expires are set for the token of an upload. It opens no sandbox, and only stores files under this hash.
	Files string `json:"f,omitempty"`
}

// UploadGrant returns the grant for the files of a build. Claim is set so that it can be verified as any other.
func UploadGrant(namespace, runtime, hash string, now time.Time) Grant {
	return Grant{Namespace: namespace, Runtime: runtime, Claim: "upload", Files: hash, Expires: now.Add(time.Hour).Unix()}
}

// GrantFor returns the grant of a sandbox's own token.
func GrantFor(namespace, runtime string, info *v1alpha1.SandboxInfo) Grant {
	return Grant{
		Namespace: namespace, Runtime: runtime, Session: info.SessionID, Handle: info.Handle,
		Claim: info.ClaimName, UID: info.ClaimUID, ToolPort: info.ToolPort, Resumes: info.AutoResume,
		PreviewAddress: info.PreviewAddress,
	}
}

// Link narrows a grant to one port, for a limited time.
func (g Grant) Link(asked v1alpha1.PreviewLinkRequest, now time.Time) Grant {
	lifetime := defaultLinkLifetime
	if asked.ExpirationSeconds > 0 {
		lifetime = time.Duration(asked.ExpirationSeconds) * time.Second
	}
	g.Port, g.Expires, g.Resumes = asked.Port, now.Add(lifetime).Unix(), false
	return g
}

// IsLink reports whether the grant opens only one preview.
func (g Grant) IsLink() bool { return g.Port != 0 }

// Expired reports whether the grant is a link or an upload whose time is over.
func (g Grant) Expired(now time.Time) bool {
	return (g.IsLink() || g.Files != "") && now.Unix() >= g.Expires
}

// Confine limits an acquire to finding the grant's claim.
func (g Grant) Confine(spec *v1alpha1.SandboxAcquireSpec) {
	spec.MustExist, spec.UID = true, g.UID
	spec.ResumeSession = false
	spec.KeepSuspended = !g.Resumes
	if g.IsLink() { // Such a use precedes every release, so a page that is left open cannot undo one.
		spec.UsedAt = &metav1.MicroTime{Time: time.Unix(0, 0)}
	}
}

// Sandbox and Instance are the two parts of the handle.
func (g Grant) Sandbox() string  { return path.Dir(g.Handle) }
func (g Grant) Instance() string { return path.Base(g.Handle) }

// Holder is for whom a grant acts. It is encrypted, so that only the server can read it, and the server stores nothing.
type Holder struct {
	// Credential is the token or the key of the caller. A sandbox's token has it, and works only as long as it does.
	Credential string `json:"c,omitempty"`
	// A link has the user in place of the credential, because people have none for the gateway. A renewal token has both.
	// Key names the SandboxKey of that user, if any.
	User   string   `json:"u,omitempty"`
	UID    string   `json:"i,omitempty"`
	Groups []string `json:"g,omitempty"`
	Key    *KeyRef  `json:"k,omitempty"`
}

// HolderOf returns a Holder that has a user, and no credential.
func HolderOf(who user.Info) Holder {
	return Holder{User: who.GetName(), UID: who.GetUID(), Groups: who.GetGroups()}
}

// Outlived reports whether a renewal token's user stands in for its credential now, because that has expired less than
// a day ago. A review refuses an expired token and a revoked one alike.
func (h Holder) Outlived(now time.Time) bool {
	parts := strings.Split(h.Credential, ".")
	if len(parts) != 3 {
		return false
	}
	// The signature needs no check: the token was reviewed before it was sealed.
	var claims struct{ Exp float64 }
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return false
	}
	expired := time.Unix(int64(claims.Exp), 0)
	return !now.Before(expired) && now.Before(expired.Add(maxRenewal))
}

// KeyRef names a SandboxKey in a grant's namespace.
type KeyRef struct {
	Name string    `json:"n"`
	UID  types.UID `json:"u"`
}

// Token returns the token of a grant.
func (g Grant) Token(seal keys.Seal, holder Holder) string {
	public, _ := json.Marshal(g) // neither type can fail
	private, _ := json.Marshal(holder)
	sealed := seal.Cipher(grantPurpose, string(g.UID)).Seal(nil, nil, private, public)
	return grantPrefix + encoding.EncodeToString(public) + "." + seal.ID() + "." + encoding.EncodeToString(sealed)
}

// parsedGrant is a token that has not been verified.
type parsedGrant struct {
	Grant
	keyID          string
	public, sealed []byte
}

func parseGrant(token string) (out parsedGrant, ok bool) {
	rest, found := strings.CutPrefix(token, grantPrefix)
	parts := strings.SplitN(rest, ".", 3)
	if !found || len(parts) != 3 {
		return out, false
	}
	var ofPublic, ofSealed error
	out.keyID = parts[1]
	out.public, ofPublic = encoding.DecodeString(parts[0])
	out.sealed, ofSealed = encoding.DecodeString(parts[2])
	return out, errors.Join(ofPublic, ofSealed, json.Unmarshal(out.public, &out.Grant)) == nil
}

// ReadGrant returns what a token claims to open, without verifying it. It returns false for any other kind of credential.
func ReadGrant(token string) (Grant, bool) {
	parsed, ok := parseGrant(token)
	return parsed.Grant, ok
}

// OpenGrant verifies a token. The caller must still check its holder.
func OpenGrant(ring keys.Ring, token string, now time.Time) (Grant, Holder, error) {
	parsed, ok := parseGrant(token)
	seal, found := ring.Find(parsed.keyID)
	if !ok || !found {
		return Grant{}, Holder{}, errInvalidGrant
	}
	var holder Holder
	private, err := seal.Cipher(grantPurpose, string(parsed.UID)).Open(nil, nil, parsed.sealed, parsed.public)
	if err != nil || json.Unmarshal(private, &holder) != nil {
		return Grant{}, Holder{}, errInvalidGrant
	}
	if parsed.Expired(now) {
		return Grant{}, Holder{}, errExpiredGrant
	}
	return parsed.Grant, holder, nil
}

// SandboxID is the ID of a sandbox in the address of a preview, and for E2B's SDKs: its claim's UID without hyphens.
func SandboxID(uid types.UID) string { return strings.ReplaceAll(string(uid), "-", "") }

// UIDOf is the inverse of SandboxID. It returns false if the text is not an ID.
func UIDOf(id string) (types.UID, bool) {
	if len(id) != 32 || strings.Trim(id, "0123456789abcdef") != "" {
		return "", false
	}
	return types.UID(strings.Join([]string{id[:8], id[8:12], id[12:16], id[16:20], id[20:]}, "-")), true
}
