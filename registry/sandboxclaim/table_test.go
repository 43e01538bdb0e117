package sandboxclaim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

func TestTable_TheLastColumns_HaveTheSettingsTheReusesAndTheCreator(t *testing.T) {
	for want, settings := range map[string]*sandbox.SandboxSettings{
		"<none>":                             {AutoResume: true},
		"image=task:1,memory=2Gi,no-network": {Image: "task:1", Memory: new(resource.MustParse("2Gi")), NoNetwork: true},
	} {
		claim := &sandbox.SandboxClaim{Spec: sandbox.SandboxClaimSpec{Settings: settings}}
		claim.Status.Reuses = 2
		claim.Status.CreatedBy = "ann"
		table, err := restutil.Table(columns, cells).ConvertToTable(t.Context(), claim, nil)
		require.NoError(t, err)
		cells := table.Rows[0].Cells
		require.Len(t, cells, len(table.ColumnDefinitions))
		assert.Equal(t, []any{want, int64(2), "ann"}, cells[len(cells)-3:])
	}
}
