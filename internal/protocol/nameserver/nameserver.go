// Package nameserver answers the DNS queries of a sandbox with a transparent network. It answers for the members of the
// sandbox's group, gives every name that the egress proxy accepts an address of the proxy, and remembers the refused
// names for a notice.
//
// It runs in the tool server, where the sandbox's commands can replace it, so nothing outside the pod relies on it. It
// caches nothing, so a change to the sandbox's list of hosts applies to the next query.
package nameserver

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// IP is where Docker has its name server. The configuration of some programs names it.
	IP = "127.0.0.11"
	// queryTimeout is longer than the proxy waits for an unknown source.
	queryTimeout = 7 * time.Second
	// maxUDPResponse is the size that every resolver accepts. It repeats its query over TCP to get a larger response.
	maxUDPResponse = 512
)

// Config says where a Server gets its answers.
type Config struct {
	// Proxy is the egress proxy. It is not valid if the sandbox has no Connections.
	Proxy netip.AddrPort
	// Known maps names in lower case to fixed addresses, such as those of the allowed Services.
	Known map[string]netip.Addr
	// Forward are the cluster's name servers, if the class allows DNS. They get the names that the proxy refuses.
	Forward []netip.AddrPort
	// ClusterDomain ends the names of the cluster's Services. It may be empty.
	ClusterDomain string
}

// Server is the name server of one sandbox.
type Server struct {
	Refusals
	config  Config
	proxy   *proxyClient
	members atomic.Pointer[zone]
}

// New returns a Server that does not listen yet.
func New(config Config) *Server {
	s := &Server{config: config, proxy: newProxyClient(config.Proxy)}
	s.members.Store(&zone{})
	return s
}

// respond returns the response to a message that has arrived over a network; nil if it gets none.
func (s *Server) respond(ctx context.Context, network string, query []byte) []byte {
	var parser dnsmessage.Parser
	asked, err := parser.Start(query)
	if err != nil || asked.Response {
		return nil
	}
	reply := dnsmessage.Message{Header: dnsmessage.Header{
		ID: asked.ID, OpCode: asked.OpCode, RecursionDesired: asked.RecursionDesired,
		Response: true, RecursionAvailable: true,
	}}
	questions, err := parser.AllQuestions()
	if err != nil || len(questions) != 1 {
		return pack(reply, dnsmessage.RCodeFormatError)
	}
	question := questions[0]
	reply.Questions = questions
	if asked.OpCode != 0 || question.Class != dnsmessage.ClassINET {
		return pack(reply, dnsmessage.RCodeNotImplemented)
	}

	name := canonical(question.Name.String())
	if records, found := s.members.Load().lookUp(name); found {
		return answer(reply, network, records...)
	}

	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	address, err := s.resolve(ctx, name)
	switch {
	case err != nil:
		return pack(reply, dnsmessage.RCodeServerFailure)
	case address.IsValid():
		return answer(reply, network, addressRecord(address))
	case len(s.config.Forward) == 0:
		return pack(reply, dnsmessage.RCodeNameError)
	}
	if response, err := forward(ctx, network, s.config.Forward, query); err == nil {
		return response
	}
	return pack(reply, dnsmessage.RCodeServerFailure)
}

// resolve returns no valid address for a name that is refused or does not exist.
func (s *Server) resolve(ctx context.Context, name string) (none netip.Addr, err error) {
	if address, found := s.config.Known[name]; found {
		return address, nil
	}
	inCluster := patterns.IsClusterName(name) || isBelow(name, s.config.ClusterDomain)
	var address netip.Addr
	reason := noNetwork
	switch {
	case isBelow(name, "localhost"):
		return netip.AddrFrom4([4]byte{127, 0, 0, 1}), nil
	case !patterns.IsHost(name), isBelow(name, "arpa"):
		return none, nil
	case inCluster && len(s.config.Forward) > 0: // the search list would fill the proxy's log with refusals
		return none, nil
	case s.config.Proxy.IsValid():
		address, reason, err = s.proxy.lookUp(ctx, name)
	}
	switch {
	case address.IsValid():
		s.forget(name)
		return address, nil
	case err != nil, reason == rules.HostNotFound:
		return none, err
	case inCluster:
		reason = serviceNotAllowed
	}
	s.note(name, reason)
	if reason == rules.TooManyRequests {
		return none, errBusy
	}
	return none, nil
}

// errBusy makes a program try again, instead of concluding that the name does not exist.
var errBusy = errors.New("the sandbox is at its limit in the egress proxy")

func isBelow(name, domain string) bool {
	return domain != "" && strings.HasSuffix("."+name, "."+domain)
}

// canonical returns a name in lower case and without a final dot. It converts only ASCII letters, because the lower
// case of some others is ASCII.
func canonical(name string) string {
	lower := []byte(strings.TrimSuffix(name, "."))
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

func addressRecord(address netip.Addr) dnsmessage.ResourceBody {
	if address.Is4() {
		return &dnsmessage.AResource{A: address.As4()}
	}
	return &dnsmessage.AAAAResource{AAAA: address.As16()}
}

// answer responds with those of a name's records that have the question's type. Their TTL is zero. A name without any
// records does not exist.
func answer(reply dnsmessage.Message, network string, records ...dnsmessage.ResourceBody) []byte {
	if len(records) == 0 {
		return pack(reply, dnsmessage.RCodeNameError)
	}
	question := reply.Questions[0]
	header := dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class}
	for _, record := range records {
		if typeOf(record) == question.Type {
			reply.Answers = append(reply.Answers, dnsmessage.Resource{Header: header, Body: record})
		}
	}
	response := pack(reply, dnsmessage.RCodeSuccess)
	for network == "udp" && len(response) > maxUDPResponse {
		reply.Truncated = true
		reply.Answers = reply.Answers[1:]
		response = pack(reply, dnsmessage.RCodeSuccess)
	}
	return response
}

func typeOf(record dnsmessage.ResourceBody) dnsmessage.Type {
	switch record.(type) {
	case *dnsmessage.AResource:
		return dnsmessage.TypeA
	case *dnsmessage.AAAAResource:
		return dnsmessage.TypeAAAA
	}
	return dnsmessage.TypePTR
}

func pack(reply dnsmessage.Message, code dnsmessage.RCode) []byte {
	reply.RCode = code
	packed, _ := reply.Pack() // a name that was parsed can be packed
	return packed
}
