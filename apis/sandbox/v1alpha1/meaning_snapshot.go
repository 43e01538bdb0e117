package v1alpha1

// RuntimeName returns the name of the snapshot's AgentRuntime.
func (s *SandboxSnapshot) RuntimeName() string { return s.Spec.AgentRuntimeRef.Name }

// Usable reports whether a new claim can start from the snapshot.
func (s *SandboxSnapshot) Usable() bool {
	return s.Status.Phase == SnapshotReady && s.DeletionTimestamp == nil && !s.Spec.Suspension && s.Spec.Files == ""
}

// IsUpload reports whether a caller sends the archive. The store takes any other from a sandbox, or copies it.
func (s *SandboxSnapshot) IsUpload() bool { return s.Spec.Files != "" && s.Spec.Origin.ClaimUID == "" }

// Snapshot returns the snapshot that a new container of the claim gets; nil if there is none.
func (c *SandboxClaim) Snapshot() *SnapshotReference {
	if c.Status.SnapshotRef != nil {
		return c.Status.SnapshotRef
	}
	return c.Spec.SnapshotRef
}

// IsCalled reports whether a text is the snapshot's ID, the name that it was given, or the ID of its build.
func (s *SandboxSnapshot) IsCalled(text string) bool {
	return text != "" && (text == s.Name || text == s.Spec.Name || text == s.Template().BuildID)
}

// Template returns spec.template, which is empty unless a build has made the snapshot.
func (s *SandboxSnapshot) Template() TemplateOrigin {
	if s.Spec.Template == nil {
		return TemplateOrigin{}
	}
	return *s.Spec.Template
}

// Info describes the snapshot to a caller.
func (s *SandboxSnapshot) Info() SnapshotInfo {
	return SnapshotInfo{
		ID: s.Name, Name: s.Spec.Name, Origin: s.Spec.Origin, Image: s.Spec.Settings.Image, CreatedAt: s.Spec.RequestedAt,
		Phase: s.Status.Phase, Reason: s.Status.Reason, Message: s.Status.Message, Bytes: s.Status.Bytes,
		ExpiresAt: s.Status.ExpiresAt, BuildID: s.Template().BuildID,
		SandboxSize: SandboxSize{CPU: s.Spec.Settings.CPU, Memory: s.Spec.Settings.Memory, Disk: s.Spec.Settings.Disk},
	}
}

// Ended reports whether a snapshot stays in this phase.
func (p SnapshotPhase) Ended() bool { return p == SnapshotReady || p == SnapshotFailed }

// IsKept reports whether the snapshot stays until it is deleted.
func (s *SandboxSnapshot) IsKept() bool {
	return s.Spec.Keep || s.Spec.Name != "" && s.Spec.TTLSeconds == 0
}
