package kubeapi

import (
	"net/http"
	"path"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/component-helpers/auth/rbac/validation"
)

func (s *Server) reviewAccess(r *http.Request) (any, error) {
	var review authorizationv1.SubjectAccessReview
	if err := decodeBody(r, &review); err != nil {
		return nil, err
	}
	asked := review.Spec.ResourceAttributes
	if asked == nil { // discovery, which every authenticated user may read
		review.Status.Allowed = true
		return review, nil
	}
	granted, err := s.rulesFor(review.Spec, asked.Namespace)
	review.Status.Allowed, _ = validation.Covers(granted, []rbacv1.PolicyRule{{
		Verbs: []string{asked.Verb}, APIGroups: []string{asked.Group},
		Resources: []string{path.Join(asked.Resource, asked.Subresource)}, ResourceNames: []string{asked.Name},
	}})
	return review, err
}

// rulesFor returns the RBAC rules that are bound to a user in a namespace. ClusterRoles are not aggregated.
func (s *Server) rulesFor(who authorizationv1.SubjectAccessReviewSpec, namespace string) ([]rbacv1.PolicyRule, error) {
	isUser := func(subject rbacv1.Subject) bool {
		switch subject.Kind {
		case rbacv1.GroupKind:
			return slices.Contains(who.Groups, subject.Name)
		case rbacv1.ServiceAccountKind:
			return serviceaccount.MatchesUsername(subject.Namespace, subject.Name, who.User)
		}
		return subject.Name == who.User
	}
	bindings, err := listRBAC[rbacv1.RoleBinding](s.store, namespace, "ClusterRoleBinding", "RoleBinding")
	if err != nil {
		return nil, err
	}
	roles, err := listRBAC[rbacv1.Role](s.store, namespace, "ClusterRole", "Role")
	var rules []rbacv1.PolicyRule
	for _, binding := range bindings {
		for _, role := range roles {
			refers := binding.RoleRef.Kind == role.Kind && binding.RoleRef.Name == role.Name
			if refers && slices.ContainsFunc(binding.Subjects, isUser) {
				rules = append(rules, role.Rules...)
			}
		}
	}
	return rules, err
}

// listRBAC returns the objects of these kinds that are cluster-wide or in the namespace.
func listRBAC[T any](s *store, namespace string, kinds ...string) ([]T, error) {
	var out []T
	for _, kind := range kinds {
		all, _ := s.list(schema.GroupKind{Group: rbacv1.GroupName, Kind: kind})
		for _, stored := range all {
			if stored.GetNamespace() != "" && stored.GetNamespace() != namespace {
				continue
			}
			var typed T
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, &typed); err != nil {
				return nil, err
			}
			out = append(out, typed)
		}
	}
	return out, nil
}
