package handover

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

func TestOffer_OnlyTheRecipientGetsTheDiff_AndOnlyFromTheSender(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	pod, ended := NewCertificate(), make(chan struct{})
	go func() {
		defer close(ended)
		Offer(t.Context(), listener, pod, Fingerprint(keys.Seal{1}.DiffCertificate("uid")), &diff.Diff{Digest: "9f"})
	}()
	fetch := func(version, sender string) (string, error) {
		stream, err := Dial(t.Context(), listener.Addr().String(), keys.Seal{1}.DiffCertificate(version), sender)
		if err != nil {
			return "", err
		}
		defer func() { _ = stream.Close() }()
		text, err := io.ReadAll(stream)
		return string(text), err
	}
	silent, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer func() { _ = silent.Close() }()

	text, err := fetch("another version", Fingerprint(pod))
	require.Error(t, err)
	assert.Empty(t, text)

	_, err = fetch("uid", Fingerprint(NewCertificate()))
	require.ErrorContains(t, err, "does not have the expected key")

	text, err = fetch("uid", Fingerprint(pod))
	require.NoError(t, err)
	assert.JSONEq(t, `{"digest": "9f"}`, text)
	waittest.Receive(t, ended)
}
