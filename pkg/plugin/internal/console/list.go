package console

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const pageSize = 100

// listPage is one page of the claims, the sessions or the snapshots that match a search.
type listPage struct {
	Heading, Path          string
	OwnerColumn, ForColumn string
	// Command creates the first object.
	Command string
	Problem string

	Query, State string
	States       []string

	Rows           []row
	Total, Matches int
	First, Last    int
	Previous, Next string
}

func (c *Console) claimList(r *http.Request) (view, error) {
	page := &listPage{Heading: "Sandboxes", Path: "/sandboxes", OwnerColumn: "Runtime", ForColumn: "Session", Command: "kubectl sandbox run --keep"}
	claims, problem := c.claims.all(r.Context())
	now := c.Clock.Now()
	for _, claim := range withGroupsTogether(claims) {
		page.Rows = append(page.Rows, claimRow(claim, now))
	}
	return page.filtered(r, problem), nil
}

// withGroupsTogether moves the members of each group up to its first one.
func withGroupsTogether(claims []*v1alpha1.SandboxClaim) []*v1alpha1.SandboxClaim {
	type session struct{ namespace, runtime, id string }
	first := map[session]int{}
	runs := make([][]*v1alpha1.SandboxClaim, len(claims))
	for i, claim := range claims {
		if claim.Group() != nil {
			key := session{claim.Namespace, claim.RuntimeName(), claim.Spec.SessionID}
			if _, seen := first[key]; !seen {
				first[key] = i
			}
			i = first[key]
		}
		runs[i] = append(runs[i], claim)
	}
	return slices.Concat(runs...)
}

func (c *Console) sessionList(r *http.Request) (view, error) {
	page := &listPage{
		Heading: "Agent sessions", Path: "/sessions", OwnerColumn: "Agent", ForColumn: "User", Command: "kubectl explain agentsession.spec",
	}
	sessions, problem := c.sessions.all(r.Context())
	now := c.Clock.Now()
	for _, session := range sessions {
		page.Rows = append(page.Rows, sessionRow(session, now))
	}
	return page.filtered(r, problem), nil
}

// filtered keeps the rows that the request asks for.
func (p *listPage) filtered(r *http.Request, problem string) view {
	p.Problem, p.States, p.Total = problem, states, len(p.Rows)
	p.Query, p.State = r.FormValue("q"), r.FormValue("state")
	words := strings.Fields(strings.ToLower(p.Query))
	var matches []row
	for _, candidate := range p.Rows {
		if (p.State == "" || candidate.State == p.State) && candidate.contains(words) {
			matches = append(matches, candidate)
		}
	}
	number, _ := strconv.Atoi(r.FormValue("page")) // Anything else means the first page.
	number = max(0, min(number, (len(matches)-1)/pageSize))
	p.Matches, p.First, p.Last = len(matches), number*pageSize+1, min(len(matches), (number+1)*pageSize)
	p.Rows = matches[p.First-1 : p.Last]
	if number > 0 {
		p.Previous = p.pageAt(number - 1)
	}
	if p.Last < p.Matches {
		p.Next = p.pageAt(number + 1)
	}
	return view{Template: "list", Title: p.Heading, Section: p.Path, Data: p}
}

func (p *listPage) pageAt(number int) string {
	return p.Path + "?" + url.Values{"q": {p.Query}, "state": {p.State}, "page": {strconv.Itoa(number)}}.Encode()
}

func (r row) contains(words []string) bool {
	parts := []string{r.Namespace + "/" + r.Owner, r.Name, r.For, r.Phase, r.Reason, r.Settings, r.Snapshot.Name}
	for key, value := range r.Metadata {
		parts = append(parts, key+"="+value)
	}
	text := strings.ToLower(strings.Join(parts, " "))
	for _, word := range words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
