/// <reference lib="esnext.disposable" preserve="true" />
/**
 * One sandbox, from create or connect. `await using` releases it. A sandbox that is suspended stays so instead, and one
 * with suspendAtEnd is suspended.
 */
export class Sandbox {
    /**
     * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
     * @param {string} runtime @param {CreateOptions} [options]
     */
    static create(runtime: string, options?: CreateOptions): Promise<Sandbox>;
    /**
     * Gets the session's group, or a new one: up to 16 sandboxes that reach each other by name, and end together. With
     * failOnLoss, the loss of any member makes the calls to all throw Lost. The class must permit groups.
     * Each member takes the options of create, and the NetworkOptions.
     * @param {string} runtime @param {Record<string, MemberOptions>} members @param {GroupOptions} [options]
     * @returns {Promise<Record<string, Sandbox>>}
     */
    static createGroup(runtime: string, members: Record<string, MemberOptions>, options?: GroupOptions): Promise<Record<string, Sandbox>>;
    /**
     * Gets the session's sandbox, and throws Ended if it has none.
     * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
     */
    static connect(runtime: string, session: string, options?: ConnectOptions): Promise<Sandbox>;
    /**
     * Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count
     * as use.
     * @param {string} runtime
     * @param {{client?: Client, namespace?: string, metadata?: Record<string, string>,
     *   state?: SandboxInfo["state"]}} [options]
     * @returns {Promise<SandboxInfo[]>}
     */
    static list(runtime: string, options?: {
        client?: Client;
        namespace?: string;
        metadata?: Record<string, string>;
        state?: SandboxInfo["state"];
    }): Promise<SandboxInfo[]>;
    /**
     * Ends the runtime's sandboxes that have all of this metadata, without grace, and returns their number. If one cannot
     * be ended, it ends the others and then throws the error.
     * @param {string} runtime
     * @param {{metadata: Record<string, string>, client?: Client, namespace?: string}} options
     */
    static killAll(runtime: string, options: {
        metadata: Record<string, string>;
        client?: Client;
        namespace?: string;
    }): Promise<number>;
    /**
     * Returns the runtime's snapshots, the newest first.
     * @param {string} runtime @param {{client?: Client, namespace?: string}} [options]
     * @returns {Promise<Snapshot[]>}
     */
    static listSnapshots(runtime: string, options?: {
        client?: Client;
        namespace?: string;
    }): Promise<Snapshot[]>;
    /**
     * Deletes a snapshot, and returns false if there was none. Sandboxes that started from it are unaffected.
     * @param {string} runtime @param {string | Snapshot} snapshot A string is a name or an ID.
     * @param {{client?: Client, namespace?: string}} [options]
     */
    static deleteSnapshot(runtime: string, snapshot: string | Snapshot, options?: {
        client?: Client;
        namespace?: string;
    }): Promise<boolean>;
    /**
     * Builds a template from the Dockerfile in a folder, or throws BuildFailed. Give the template's ID or name as the
     * snapshot of create. If the call ends early, the build goes on, and an equal call joins it.
     * @param {string} runtime @param {string} folder @param {BuildOptions} [options]
     * @returns {Promise<Template>}
     */
    static build(runtime: string, folder: string, options?: BuildOptions): Promise<Template>;
    /**
     * Returns a proposal, or the one that has taken its place, once it is no longer Pending. It works after the sandbox
     * has ended, and does not keep it alive. After timeout seconds it throws NotReady.
     * @param {string} runtime @param {string | Proposal} proposal A string is an ID or a name.
     * @param {{client?: Client, namespace?: string, timeout?: number,
     *   signal?: AbortSignal}} [options]
     * @returns {Promise<Proposal>}
     */
    static waitForDecision(runtime: string, proposal: string | Proposal, options?: {
        client?: Client;
        namespace?: string;
        timeout?: number;
        signal?: AbortSignal;
    }): Promise<Proposal>;
    /** @private @param {Front} front @param {string} session */
    private constructor();
    /** @readonly */
    readonly session: string;
    /** The URL for a framework's own MCP client. It refuses calls once the sandbox has ended. @readonly */
    readonly mcpUrl: string;
    /** @readonly */
    readonly commands: Commands;
    /** @readonly */
    readonly files: Files;
    /** @readonly */
    readonly pty: Pty;
    /** @readonly */
    readonly codeContexts: CodeContexts;
    /**
     * Saves the sandbox's files, so that new sandboxes can start from them. Its processes are stopped meanwhile.
     * @param {string} [name] The snapshot replaces the runtime's earlier one of this name.
     * @param {SnapshotOptions} [options]
     * @returns {Promise<Snapshot>}
     */
    snapshot(name?: string, options?: SnapshotOptions): Promise<Snapshot>;
    /**
     * Submits the sandbox's changes to a project that requires approval, and returns undefined if nothing has changed.
     * Changes that were rejected or left out are proposed again only if the file has changed since, or with
     * includeDeclined. The end of a sandbox proposes its changes too.
     * @param {{includeDeclined?: boolean, timeout?: number, signal?: AbortSignal}} [options]
     * @returns {Promise<Proposal | undefined>}
     */
    propose(options?: {
        includeDeclined?: boolean;
        timeout?: number;
        signal?: AbortSignal;
    }): Promise<Proposal | undefined>;
    /**
     * Returns new sandboxes with this one's files and settings, each in a random session of its own. If one fails, it
     * ends the others and throws the error.
     * @param {number} [count] From 1 to 100. The default is 1.
     * @param {ForkOptions} [options]
     * @returns {Promise<Sandbox[]>}
     */
    fork(count?: number, options?: ForkOptions): Promise<Sandbox[]>;
    /** Describes the sandbox. It does not count as use. */
    getInfo(): Promise<SandboxInfo>;
    /**
     * Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox.
     * @returns {Promise<Metrics>}
     */
    metrics(): Promise<Metrics>;
    /**
     * Returns a link that opens a port of the sandbox in a browser, for expiresIn seconds: by default an hour, and at
     * most a day.
     * @param {number} port @param {{expiresIn?: number}} [options]
     * @returns {Promise<string>}
     */
    getUrl(port: number, options?: {
        expiresIn?: number;
    }): Promise<string>;
    /**
     * Keeps the sandbox from being idle for this long, for example while a background process runs.
     * @param {number} seconds
     */
    keepFor(seconds: number): Promise<void>;
    /** Ends the sandbox after this long, even if it is in use. A later call replaces the time. @param {number} seconds */
    endAfter(seconds: number): Promise<void>;
    /**
     * Limits the sandbox to these hosts of its Connections. An empty array allows nothing, and null all that the
     * Connections allow. It resolves once connections to other hosts have been closed. If it throws, the sandbox may have
     * either list.
     * @param {readonly string[] | null} hosts
     */
    setHosts(hosts: readonly string[] | null): Promise<void>;
    /**
     * Ends the sandbox's processes. The next command or file call resumes it. A class with snapshots keeps all files, and
     * any other those of its workspace. If the snapshot fails, this throws SnapshotFailed, and the sandbox keeps running.
     */
    suspend(): Promise<void>;
    /** Runs code, once. Its variables stay for later code. @param {string} code @param {CodeOptions} [options] */
    runCode(code: string, options?: CodeOptions): Promise<import("./code.js").Execution>;
    /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
    mcpHeaders(): {
        Authorization: string;
    };
    /**
     * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
     * @param {string} tool @param {Record<string, unknown>} [args]
     * @param {{signal?: AbortSignal, timeout?: number}} [options]
     * @returns {Promise<ToolResult>}
     */
    call(tool: string, args?: Record<string, unknown>, options?: {
        signal?: AbortSignal;
        timeout?: number;
    }): Promise<ToolResult>;
    /**
     * Returns the sandbox's most recent loss of processes or files, if it had one.
     * @returns {Promise<Disruption | undefined>}
     */
    lastDisruption(): Promise<Disruption | undefined>;
    /**
     * Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it
     * ends for good.
     * @param {{now?: boolean}} [options]
     */
    kill(options?: {
        now?: boolean;
    }): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
    #private;
}
import { Commands } from "./commands.js";
import { Files } from "./files.js";
import { Pty } from "./pty.js";
import { CodeContexts } from "./code.js";
import type { SnapshotOptions } from "./typedefs.js";
import type { Snapshot } from "./typedefs.js";
import type { Proposal } from "./typedefs.js";
import type { ForkOptions } from "./typedefs.js";
import type { SandboxInfo } from "./typedefs.js";
import type { Metrics } from "./typedefs.js";
import type { CodeOptions } from "./code.js";
import type { ToolResult } from "./typedefs.js";
import type { Disruption } from "./typedefs.js";
import type { CreateOptions } from "./typedefs.js";
import type { MemberOptions } from "./typedefs.js";
import type { GroupOptions } from "./typedefs.js";
import type { ConnectOptions } from "./typedefs.js";
import type { Client } from "./client.js";
import type { BuildOptions } from "./typedefs.js";
import type { Template } from "./typedefs.js";
