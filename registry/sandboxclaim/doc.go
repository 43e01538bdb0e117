// Package sandboxclaim is the registry of SandboxClaims. Its subresources have packages below internal, which package
// storage assembles. They read and write through a Store (claims.go), and lifecycle decides what they do. Nothing here
// writes to the host cluster: the controllers create the sandboxes.
//
// There is no exec subresource, because the server would need pods/exec in every namespace, which amounts to
// cluster-admin.
//
// A claim's variables are in no pod spec, so that the claim can take a Sandbox from a pool. The server sends them to
// the tool server (variables.go), because a pooled sandbox has neither a token nor egress with which to fetch them.
package sandboxclaim
