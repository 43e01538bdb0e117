/** The base of all errors. */
export class SandboxError extends Error {
    /**
     * @param {string} message
     * @param {string} reason
     * @param {{cause?: unknown, retryAfter?: number}} [options]
     */
    constructor(message: string, reason: string, options?: {
        cause?: unknown;
        retryAfter?: number;
    });
    /** The name of the cause, such as "SandboxEnded". */
    reason: string;
    /** The delay in seconds that the gateway asked for. */
    retryAfter: number | undefined;
}
/** The sandbox or the gateway is not available yet. */
export class NotReady extends SandboxError {
}
/** There are too many sandboxes or calls. */
export class Limit extends SandboxError {
}
/** The sandbox no longer exists, or has failed. */
export class Ended extends SandboxError {
}
/** The sandbox has lost files, so the call has not run. The next one runs, unless the sandbox has failOnLoss. */
export class Lost extends SandboxError {
}
/** The requested image does not exist, or may not be pulled. */
export class ImageNotFound extends SandboxError {
}
/** The runtime has no snapshot with this name or ID. */
export class SnapshotNotFound extends SandboxError {
}
/** The snapshot could not be taken. reason is the snapshot's own, such as "StoreFull", or "SuspensionFailed". */
export class SnapshotFailed extends SandboxError {
}
/** A template could not be built. reason is "StepFailed" or "Invalid" if the cause is the Dockerfile or its files. */
export class BuildFailed extends SandboxError {
}
/** The token is not valid, or does not allow this. */
export class Forbidden extends SandboxError {
}
/** No result arrived. The call may have run in part or in full. */
export class Interrupted extends SandboxError {
}
/** A command was killed at a limit that its call has not chosen. reason is "DefaultTimeout" or "OutputTooLarge". */
export class CommandStopped extends SandboxError {
    /** The end of its standard output. */
    stdout: string;
    /** The end of its standard error. */
    stderr: string;
}
/** The tool itself reported an error, such as a missing file. */
export class ToolError extends SandboxError {
    /** The system's name for the cause, such as "ENOENT", if it has one. @type {string | undefined} */
    code: string | undefined;
}
