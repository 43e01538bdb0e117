package restutil

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// PagePosition is an object's place in the order of a search. It never changes, so pages neither repeat nor skip an object
// that exists all along.
type PagePosition struct {
	CreatedAt int64 // in microseconds
	UID       types.UID
}

func (p PagePosition) String() string { return fmt.Sprintf("%d_%s", p.CreatedAt, p.UID) }

func (p PagePosition) compare(other PagePosition, oldestFirst bool) int {
	order := cmp.Or(cmp.Compare(p.CreatedAt, other.CreatedAt), cmp.Compare(p.UID, other.UID))
	if oldestFirst {
		return order
	}
	return -order
}

// PageRequest is what a search says about its page.
type PageRequest struct {
	After       string // spec.continue
	Limit       int32
	OldestFirst bool
}

// Page returns a page of what was found, and what continues the search; empty on the last page.
func Page[T any](found []T, positionOf func(T) PagePosition, asked PageRequest) (page []T, next string, _ error) {
	if asked.After != "" {
		micros, uid, _ := strings.Cut(asked.After, "_")
		at, err := strconv.ParseInt(micros, 10, 64)
		if err != nil {
			return nil, "", apierrors.NewBadRequest(
				"spec.continue is not valid: send status.continue of the previous page")
		}
		last := PagePosition{at, types.UID(uid)}
		found = slices.DeleteFunc(found, func(item T) bool {
			return positionOf(item).compare(last, asked.OldestFirst) <= 0
		})
	}
	slices.SortFunc(found, func(a, b T) int { return positionOf(a).compare(positionOf(b), asked.OldestFirst) })
	if limit := int(cmp.Or(asked.Limit, v1alpha1.MaxSearchLimit)); len(found) > limit {
		return found[:limit], positionOf(found[limit-1]).String(), nil
	}
	return found, "", nil
}
