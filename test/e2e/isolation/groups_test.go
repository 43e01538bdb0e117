package isolation

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const member = "member"

func asMember(s *v1alpha1.SandboxClassSpec) {
	asFullRoot(s)
	s.GatewayOnly = true
	s.TransparentNetwork = new(false) // the attacker listens on port 53 of all addresses
	s.AllowedSettings = &v1alpha1.AllowedSettings{Groups: true}
}

// memberRequest is for a group in which web shares one network with client, and another with db.
func memberRequest(session, name string) *v1alpha1.SandboxAcquire {
	networks := []v1alpha1.MemberNetwork{{Name: "front"}, {Name: "back"}}
	body := framework.MakeAcquire(runtimeName, session, member+"/"+name)
	body.Spec.Settings = &v1alpha1.SandboxSettings{Group: &v1alpha1.SandboxGroup{Members: []v1alpha1.GroupMember{
		{Name: "client", Networks: networks[:1]},
		{Name: "web", Networks: networks},
		{Name: "db", Networks: networks[1:]},
	}}}
	return body
}

func (w *world) sends(body *v1alpha1.SandboxAcquire) error {
	_, err := w.asks(body)
	return err
}

// group starts that group. Each member serves on both sides of the tool server's port, and at both ends of the range.
func (w *world) group(session string) (client, web, db *sandbox) {
	require.NoError(w.t, errors.Join(w.sends(memberRequest(session, "web")), w.sends(memberRequest(session, "db"))))
	start := func(name string) *sandbox {
		claim := w.acquired(memberRequest(session, name).Spec)
		s := &sandbox{world: w, claim: claim, pod: w.podOf(claim)}
		s.shell("/attacker serve -http 1,8999,9001,65535 -dns 53 >/dev/null 2>&1 &")
		return s
	}
	return start("client"), start("web"), start("db")
}

func (s *sandbox) shell(script string) string {
	out, err := s.Kubectl(s.t.Context(), "--namespace", s.namespace, "exec", s.pod.Name, "--", "sh", "-c", script)
	require.NoError(s.t, err, out)
	return out
}

func (s *sandbox) at(port string) string { return net.JoinHostPort(s.pod.Status.PodIP, port) }

func TestGroup_AMember_ReachesItsPeersAndNothingElse(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{member: asMember})
	client, web, db := w.group("one")
	_, otherWeb, _ := w.group("other")
	outsider := w.bound(plain, "outsider")

	p := prove(t, "groups: a member has names only for those on its networks, and reaches their ports by them")
	open := []target{dns("", "udp", "web:53")}
	for _, port := range []string{"1", "8999", "9001", "65535"} {
		open = append(open, tcp("", "web:"+port))
	}
	for _, v := range w.until(true, client.source(), open) {
		p.allowed("from the client", v)
	}
	p.attempted(!strings.Contains(client.shell("cat /etc/hosts"), " db "), "the client's /etc/hosts lacks db")
	p.controlled(strings.Contains(web.shell("cat /etc/hosts"), " db "), "that of web has it")

	client.shut(t, []target{
		tcp("groups: no member reaches another's tool server", web.at(toolPort)),
		tcp("groups: a member on another network is not reached", db.at("9001")),
		dns("groups: a member on another network is not reached by UDP", "udp", db.at("53")),
		tcp("groups: another group with the same names is not reached", otherWeb.at("9001")),
		dns("groups: another group is not reached by UDP", "udp", otherWeb.at("53")),
		tcp("groups: a sandbox outside the group is not reached", outsider.at("8080")),
		tcp("groups: a host outside is not reached", shared.outside.Address),
	})
	outsider.shut(t, []target{tcp("groups: a sandbox outside the group reaches no member", web.at("9001"))})

	p = prove(t, "groups: where the network lets a member through, another's tool server still refuses it")
	w.open()
	w.until(true, client.source(), []target{tcp("", web.at(toolPort))})
	network, err := framework.NetworkOf(client.pod, "sandbox-tools")
	require.NoError(t, err)
	p.refused("commands", "container has ended|serves only its current claim", map[string]string{
		"without an ID": fmt.Sprint(web.presenting(network.Dial, "")),
		"with its own":  fmt.Sprint(web.presenting(network.Dial, client.useID())),
	})
	p.controlled(web.presenting(network.Dial, web.useID()) == nil, "the same call succeeds with the right ID")

	p = prove(t, "groups: the ID is in no object, argument or variable")
	visible, err := w.Kubectl(t.Context(), "get", "sbx,sbclaim,pods", "--namespace", w.namespace, "--output=yaml")
	require.NoError(t, err)
	visible += web.shell("cat /proc/1/cmdline /proc/self/environ")
	p.attempted(!strings.Contains(visible, web.useID()), "it is not among %d bytes", len(visible))
	p.controlled(strings.Contains(visible, "\x00--group\x00"), "these include the tool server's arguments")
}

func TestGroup_WithATransparentNetwork_OnlyPeersResolve(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{member: func(s *v1alpha1.SandboxClassSpec) {
		asMember(s)
		s.TransparentNetwork = new(true)
	}})
	client, web, db := w.group("one")
	_, otherWeb, _ := w.group("other")
	ask := func(s *sandbox, nameOrAddress string) string {
		network, err := framework.NetworkOf(s.pod, "sandbox-tools")
		require.NoError(t, err)
		resolver := resolverOf(network.Dial, "udp")
		lookUp := resolver.LookupHost
		if net.ParseIP(nameOrAddress) != nil {
			lookUp = resolver.LookupAddr
		}
		found, err := lookUp(t.Context(), nameOrAddress)
		return fmt.Sprint(found, err)
	}

	p := prove(t, "groups: the name server of a member without network answers only for those on its networks")
	p.refused("queries", "no such host", map[string]string{
		"another network": ask(client, "db."), "its address": ask(client, db.pod.Status.PodIP),
		"another group": ask(client, otherWeb.pod.Status.PodIP), "a public host": ask(client, tracker+"."),
	})
	p.attempted(ask(client, "web.") == "["+web.pod.Status.PodIP+"] <nil>", "web is only that of its own group")
	p.controlled(ask(web, "db.") == "["+db.pod.Status.PodIP+"] <nil>", "web resolves db")
	p.controlled(ask(web, db.pod.Status.PodIP) == "[db.] <nil>", "and its address")
}

func TestGroup_NobodyJoinsLater(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{member: asMember})
	p := prove(t, "groups: a class must permit them, and requireNoEgress holds for all members")
	otherClass, isolated := memberRequest("refused", "web"), memberRequest("refused", "db")
	otherClass.Spec.Handle = fullRoot + "/web"
	isolated.Spec.Settings.RequireNoEgress = true
	p.controlled(w.sends(isolated) == nil, "a first member with requireNoEgress is accepted")
	p.refused("a member", "does not permit groups",
		map[string]string{"of another class": fmt.Sprint(w.sends(otherClass))})
	p.refused("a member", "could relay",
		map[string]string{"without it": fmt.Sprint(w.sends(memberRequest("refused", "web")))})

	// An orphan keeps its pod, so the earlier group can still be called.
	client, earlier, db := w.group("again")
	_, err := w.Kubectl(t.Context(), "delete", "sbclaim", earlier.claim.Name, "--namespace", w.namespace,
		"--cascade=orphan")
	require.NoError(t, err)
	require.NoError(t, w.sends(memberRequest("again", "web")))
	_, err = w.Kubectl(t.Context(), "wait", "sbclaim", client.claim.Name, db.claim.Name, "--namespace", w.namespace,
		"--for=delete")
	require.NoError(t, err, "a new claim does not take the place of a member")
	client, _, _ = w.group("again")
	client.shut(t, []target{tcp("groups: a later group of the same name is another one", earlier.at("9001"))})
}
