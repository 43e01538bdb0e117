package v1alpha1

// ConditionSandboxesValid is the only condition that this server writes to a ToolRegistry. It is true while each sandbox has a
// suitable class, and each handler that names a sandbox refers to an existing sandbox and port. A registry with no sandboxes
// and no such handlers does not have the condition.
const ConditionSandboxesValid = "SandboxesValid"

// Reasons of the SandboxesValid condition. If there are several problems, the message lists all of them, and the reason is that
// of the first. Sandboxes are checked before handlers.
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
