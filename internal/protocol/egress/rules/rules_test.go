package rules

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseTarget(t *testing.T) {
	for text, want := range map[string]Target{"a.example.com": {"a.example.com", 443}, "A.Example.COM.:8443": {"a.example.com", 8443}} {
		got, err := ParseTarget(text, 443)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	for _, text := range []string{"", "a.com..", "a.com:", "a.com:0", "a.com:+443", "a.com:0443", "a.com:1:2", "[::1]:443", "\u212a.com", "\xff.com", "a.com@b.com"} {
		_, err := ParseTarget(text, 443)
		assert.ErrorContains(t, err, "HostNotAllowed", text)
	}
}

func TestAllows_WhatBothListsAllow(t *testing.T) {
	c := Connection{
		BoundRequests: []Request{{Methods: []string{"GET"}}, {Methods: []string{"POST"}, Paths: []string{"/a"}}},
		Requests:      []Request{{Paths: []string{"/a", "/b"}}},
	}
	for request, allowed := range map[[2]string]bool{
		{"GET", "/b"}: true, {"POST", "/a"}: true,
		{"POST", "/b"}: false, {"GET", "/c"}: false, {"HEAD", "/a"}: false, {"GET", "/c/../a"}: false,
	} {
		assert.Equal(t, allowed, c.Allows(request[0], request[1]) == nil, request)
	}
	for method, allowed := range map[string]bool{"PROPFIND": true, "TRACE": false, "trace": false, "TRACK": false, "CONNECT": false} {
		assert.Equal(t, allowed, (&Connection{}).Allows(method, "/") == nil, method)
	}
}

func TestRanges_Control(t *testing.T) {
	var r Ranges
	require.NoError(t, errors.Join(AppendRange(&r.Allowed)("10.20.0.0/16"), AppendRange(&r.Denied)("8.8.4.0/24"), AppendRange(&r.Denied)("2600::/16")))
	for address, allowed := range map[string]bool{
		"8.8.8.8": true, "10.20.0.1": true, "[2606::1]": true, "[64:ff9b::8.8.8.8]": true,
		"[64:ff9b::8.8.4.4]": false, "[64:ff9b::10.21.0.1]": false, "[64:ff9b::169.254.169.254]": false,
		"8.8.4.4": false, "[2600::1]": false, "10.21.0.1": false, "169.254.169.254": false, "168.63.129.16": false, "[::ffff:127.0.0.1]": false, "[fd00:ec2::254]": false,
	} {
		assert.Equal(t, allowed, r.Control()("tcp4", address+":443", nil) == nil, address)
	}
}

func TestRanges_OnlyPublic_ClosesWhatIsAllowedForNamedHosts(t *testing.T) {
	var r Ranges
	require.NoError(t, errors.Join(AppendRange(&r.Allowed)("10.20.0.0/16"), AppendRange(&r.Allowed)("9.9.9.0/24"), AppendRange(&r.Denied)("8.8.4.0/24")))
	for address, allowed := range map[string]bool{"8.8.8.8": true, "10.20.0.1": false, "9.9.9.9": false, "8.8.4.4": false, "192.168.0.1": false} {
		assert.Equal(t, allowed, r.OnlyPublic().Control()("tcp4", address+":443", nil) == nil, address)
	}
}
