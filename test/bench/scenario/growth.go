package scenario

import (
	"fmt"
	"os"
)

// growthMiB is by how much programs have grown, by their names. Of several processes with one name, the one that grew
// most counts.
type growthMiB map[string]float64

// during adds the growth of processes during some work: the peak of the resident memory, less what it was before.
func (g growthMiB) during(programs map[int]string, work func() error) error {
	before := map[int]float64{}
	for pid := range programs {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0o600); err != nil { // resets the peak
			return err
		}
		before[pid], _ = memoryMiB(pid, "VmRSS")
	}
	if err := work(); err != nil {
		return err
	}
	for pid, name := range programs {
		peak, runs := memoryMiB(pid, "VmHWM")
		if !runs {
			return fmt.Errorf("the %s ended while its memory was measured", name)
		}
		g[name] = max(g[name], peak-before[pid])
	}
	return nil
}
