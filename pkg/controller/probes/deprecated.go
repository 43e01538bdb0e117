package probes

import "github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"

// Deprecated: Use Recheck. Only a probe can now change the finding.
func (v *ImageVolumes) Disprove(node hostobjects.Node, hostUsers bool) { v.Recheck(node, hostUsers) }
