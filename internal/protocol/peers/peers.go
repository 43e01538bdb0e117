// Package peers is the protocol by which the members of a group find each other. It imports nothing from Kubernetes,
// because the tool server needs it.
//
// The server sends each member a Roster. Its tool server makes the names resolve, and responds once every peer
// has answered a probe. Only that shows that the NetworkPolicies of both pods are in force.
package peers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
)

const (
	// Path is where a tool server takes its Roster.
	Path = "/peers"
	// ProbePort is a UDP port above those that Linux assigns to clients.
	ProbePort = 61083

	sendTimeout = 10 * time.Second
)

// Roster has the members that one member reaches.
type Roster struct {
	// SentAt keeps a delayed request from undoing a later one.
	SentAt time.Time `json:"sentAt"`
	Self   Entry     `json:"self"`
	Peers  []Entry   `json:"peers"`
	// Absent has the names of the peers that have no address at the moment, and so are not among Peers.
	Absent []string `json:"absent,omitempty"`
}

// Entries returns the peers, and then the member itself.
func (r Roster) Entries() []Entry { return slices.Concat(r.Peers, []Entry{r.Self}) }

// Entry is a member with an address. Its first name is its own, and the others are aliases.
type Entry struct {
	Address netip.Addr `json:"address"`
	Names   []string   `json:"names"`
}

var transport = &http.Transport{
	DialContext:       poduse.Presenting((&net.Dialer{}).DialContext),
	DisableKeepAlives: true, MaxResponseHeaderBytes: 1 << 10,
}

// Send returns nil once the tool server at an address reaches all peers. ctx must have its ID (poduse.WithID).
func Send(ctx context.Context, address string, roster Roster) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	body, _ := json.Marshal(roster) // addresses and names cannot fail
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+address+Path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return errors.New("its tool server has not confirmed that it reaches them")
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		return fmt.Errorf("its tool server has not accepted their names (status %d)", response.StatusCode)
	}
	return nil
}
