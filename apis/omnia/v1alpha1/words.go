package v1alpha1

// ConditionSandboxesValid is the only condition of a ToolRegistry that this server writes. It is true while the registry's sandboxes have
// classes that exist and suit them, and each handler that names a sandbox names one that exists, and one of its ports. A registry
// without sandboxes and such handlers does not have the condition.
const ConditionSandboxesValid = "SandboxesValid"

// Reasons of the SandboxesValid condition. If several things are wrong, the message names all, and the reason is that of the first:
// sandboxes come before handlers.
const (
	ReasonValid                 = "Valid"                 // True: nothing is wrong.
	ReasonInvalidField          = "InvalidField"          // a field of a sandbox has a value of the wrong type.
	ReasonInvalidName           = "InvalidName"           // a sandbox's name is not a DNS label, so no handle can name it.
	ReasonClassNotFound         = "ClassNotFound"         // a sandbox's class does not exist, or only as the other kind.
	ReasonWorkspaceNotSupported = "WorkspaceNotSupported" // a sandbox has a targetPath or the session's workspace, but its class has no filesystem.workspace.
	ReasonInvalidWorkspace      = "InvalidWorkspace"      // a sandbox's targetPath or workspace is not valid.
	ReasonUnknownSandbox        = "UnknownSandbox"        // a handler names a sandbox that the registry does not declare.
	ReasonUnknownPort           = "UnknownPort"           // a handler names a port that its sandbox's class does not have.
	ReasonAmbiguousPort         = "AmbiguousPort"         // a handler names no port, but its sandbox's class has several.
)
