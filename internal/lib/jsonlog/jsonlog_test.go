package jsonlog

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWrite_HostileText_StaysOnePrintableLine_AndDecodesToItself(t *testing.T) {
	const text = "a && b\n{\"forged\":1}\x1b[2J\x7f\u009b\u202e\U000e0041 größe"
	var out strings.Builder

	New(&out).Write(map[string]string{"text": text})

	assert.Equal(t, `{"text":"a && b\n{\"forged\":1}\u001b[2J\u007f\u009b\u202e\udb40\udc41 größe"}`+"\n", out.String())
	var decoded map[string]string
	require.NoError(t, json.Unmarshal([]byte(out.String()), &decoded))
	assert.Equal(t, text, decoded["text"])
}

func TestClip_MarksTheCut_AndSplitsNoCharacter(t *testing.T) {
	assert.Equal(t, "größe", Clip("größe", 7))
	assert.Equal(t, "gr[cut: 5 more bytes]", Clip("größe", 3))
}
