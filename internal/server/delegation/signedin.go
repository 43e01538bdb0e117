package delegation

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apiserver/pkg/authentication/user"
)

// SignedIn is the user whose browser session a request is about.
type SignedIn struct {
	// Subject is the sub of a delegation token, or a person's pseudonym.
	Subject string
	// Pseudonym stands for the user in records.
	Pseudonym string
}

// HasToken says whether the request has a delegation token.
func HasToken(ctx context.Context) bool { return ctx.Value(tokenKey{}) != nil }

// SignedIn finds the user by the request's delegation token. Without one, the calling person is the user, even if the server has an issuer. Errors are as
// those of User.
func (v *Verifier) SignedIn(ctx context.Context, r Request) (SignedIn, error) {
	token, _ := ctx.Value(tokenKey{}).(secret)
	switch name := r.Caller.GetName(); {
	case token != "" && v.keys == nil:
		return SignedIn{}, errors.New("this server accepts no delegation tokens: call as the person, or start the server with --delegation-issuer and --delegation-jwks")
	case token != "":
	case name == user.Anonymous || IsServiceAccount(r.Caller):
		return SignedIn{}, fmt.Errorf("%s is not a person: send the user's delegation token, or call as the person", name)
	default:
		return SignedIn{Subject: Pseudonym(name), Pseudonym: Pseudonym(name)}, nil
	}
	claims, err := v.verify(ctx, string(token))
	if err != nil {
		return SignedIn{}, err
	}
	if r.Runtime == "" && claims.Actor.Subject != "" { // an agent could otherwise store a session of its choice for its user
		return SignedIn{}, errors.New("the delegation token is for an agent (act.sub): get one without act for an enrolment")
	}
	if err := claims.authorise(r); err != nil {
		return SignedIn{}, err
	}
	if claims.Origin != verifiedOrigin {
		return SignedIn{}, fmt.Errorf("the delegation token's origin is not %s: the user must sign in", verifiedOrigin)
	}
	return SignedIn{Subject: claims.Subject, Pseudonym: Pseudonym(v.issuer + "#" + claims.Subject)}, nil
}
