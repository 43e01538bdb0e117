//go:build !linux

package diskuse

import "time"

// Only Linux has overlays.
func overlayCreated(string) (_ time.Time, known bool) { return time.Time{}, false }

func createdAt(string) (_ time.Time, known bool) { return time.Time{}, false }
