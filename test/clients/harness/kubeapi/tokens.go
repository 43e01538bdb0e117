package kubeapi

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// review returns the status of a token's TokenReview.
type review func() (authenticationv1.TokenReviewStatus, error)

// AdminToken returns the token of a user who may do everything.
func (s *Server) AdminToken() string {
	admin := authenticationv1.UserInfo{Username: "admin", Groups: []string{user.SystemPrivilegedGroup}}
	return s.issue(rand.Text(), admin, nil, always)
}

// ServiceAccountToken returns a token that never expires. Without audiences, it is for the Kubernetes API.
func (s *Server) ServiceAccountToken(namespace, name string, audiences ...string) string {
	return s.issue(rand.Text(), authenticationv1.UserInfo{
		Username: serviceaccount.MakeUsername(namespace, name), Groups: serviceaccount.MakeGroupNames(namespace),
	}, audiences, always)
}

// GatewayToken returns a JWT for the gateway. That of a ServiceAccount is valid while the ServiceAccount exists. It is
// accepted after its expiry until Refuse is called, as kube-apiserver accepts it for another minute.
func (s *Server) GatewayToken(username string, expiry time.Time) string {
	claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp": %d}`, expiry.Unix()))
	owner, valid := authenticationv1.UserInfo{Username: username}, always
	if namespace, name, err := serviceaccount.SplitUsername(username); err == nil {
		owner.Groups = serviceaccount.MakeGroupNames(namespace)
		valid = func() bool {
			accounts, _ := s.store.list(schema.GroupKind{Kind: "ServiceAccount"})
			return slices.ContainsFunc(accounts, func(o *object) bool { return o.GetNamespace() == namespace && o.GetName() == name })
		}
	}
	return s.issue("header."+claims+"."+rand.Text(), owner, []string{v1alpha1.GatewayAudience}, valid)
}

// Refuse makes a token invalid.
func (s *Server) Refuse(token string) { s.tokens.Delete(token) }

// FailReviews makes every TokenReview of a token fail.
func (s *Server) FailReviews(token string) {
	s.tokens.Store(token, review(func() (status authenticationv1.TokenReviewStatus, _ error) {
		return status, apierrors.NewInternalError(errors.New("etcd does not answer"))
	}))
}

func always() bool { return true }

func (s *Server) issue(token string, owner authenticationv1.UserInfo, audiences []string, valid func() bool) string {
	owner.Groups = append(owner.Groups, user.AllAuthenticated)
	s.tokens.Store(token, review(func() (authenticationv1.TokenReviewStatus, error) {
		return authenticationv1.TokenReviewStatus{Authenticated: valid(), User: owner, Audiences: audiences}, nil
	}))
	return token
}

func (s *Server) reviewToken(r *http.Request) (any, error) {
	var asked authenticationv1.TokenReview
	if err := decodeBody(r, &asked); err != nil {
		return nil, err
	}
	stored, known := s.tokens.Load(asked.Spec.Token)
	if !known {
		return asked, nil
	}
	status, err := stored.(review)()
	if slices.Equal(status.Audiences, asked.Spec.Audiences) {
		asked.Status = status
	}
	return asked, err
}
