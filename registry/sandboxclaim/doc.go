// Package sandboxclaim is the registry of SandboxClaim: its strategy, its storage, its columns (table.go), and the actions that agents call
// (acquire.go with steps.go and declare.go, touch.go, release.go, sync.go). pkg/lifecycle and pkg/mounts decide what an action does. The package
// refuses to write to the host cluster: the controllers create the sandboxes.
//
// There is no exec subresource, because the server would need pods/exec in every namespace, which amounts to
// cluster-admin.
//
// A claim's variables are in no pod spec, so that the claim can take a Sandbox from a pool. The server sends them to
// the tool server (variables.go), because a pooled sandbox has neither a token nor egress with which to fetch them.
package sandboxclaim
