package upgradeformat2

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/upgrade"
)

// format2 is the commit of the release that stores this format.
const format2 = "f463fdf"

func TestUpgrade_FromFormat2_SandboxesKeepPodsFilesAndAddresses_AndItsClientsWork(t *testing.T) {
	upgrade.UpgradesEverySort(upgrade.InstallsEarlier(t, format2))
}
