package toolserver

import (
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskguard"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
)

// notices has what any result tells about the sandbox as a whole.
type notices struct {
	network *environment.Network
	disk    *diskguard.Guard
}

// AddTo adds a full disk, and the hosts that were refused, to a notice that may be empty.
func (n notices) AddTo(notice string) string { return n.network.AddRefusals(n.disk.AddTo(notice)) }
