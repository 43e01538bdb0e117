package calllog

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNoteMessage_FindsTheExitCode_InAnyOrderOfFields(t *testing.T) {
	for head, want := range map[string]*int{
		`{"event":{"end":{"exitCode":3,"exited":true,"status":"exit st`: new(3),
		`{"event": {"end": {"exited": true, "exitCode": -1}}}`:          new(-1),
		`{"event":{"end":{"status":"\"exitCode\":3"}}}`:                 nil,
		`{"event":{"data":{"exitCode":3}}}`:                             nil,
	} {
		e := newEntry(kindCommand, "Run")
		e.NoteMessage([]byte(head))
		assert.Equal(t, want, e.ExitCode, head)
	}
}
