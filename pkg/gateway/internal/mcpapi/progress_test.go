package mcpapi

import (
	"encoding/json"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
)

func TestProgress_OfGatewayAndTool_AlwaysGrows(t *testing.T) {
	var figures []float64
	p := &progress{send: func(params *mcp.ProgressNotificationParams) { figures = append(figures, params.Progress) }}
	p.waiting("Pending")
	p.breakSilence()
	p.passOn(json.RawMessage(`{"progress":0}`))
	p.breakSilence() // the tool was heard
	p.breakSilence()
	p.passOn(json.RawMessage(`{"progress":0.5}`))
	assert.Len(t, figures, 5)
	assert.IsIncreasing(t, figures)
}
