// Package sandboxclaim is the registry of SandboxClaim: its strategy, its storage, its columns (table.go), and the actions that agents call
// (acquire.go with steps.go and declare.go, touch.go, release.go, sync.go). pkg/lifecycle and pkg/mounts decide what an action does. The package
// refuses to write to the host cluster: the controllers create the sandboxes.
package sandboxclaim
