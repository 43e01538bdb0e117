/** @param {any} front @param {string} code @param {CodeOptions} options @returns {Promise<Execution>} */
export function runCode(front: any, code: string, options: CodeOptions): Promise<Execution>;
/**
 * The contexts of a sandbox, by their IDs. Each is a process of its own. The one with the ID "default" always exists.
 */
export class CodeContexts {
    /** @param {any} front */
    constructor(front: any);
    /**
     * Starts a context in the folder cwd, and returns its ID. The default language is python.
     * @param {{cwd?: string, language?: string}} [options] @returns {Promise<string>}
     */
    create(options?: {
        cwd?: string;
        language?: string;
    }): Promise<string>;
    /** Returns the IDs of all contexts. @returns {Promise<string[]>} */
    list(): Promise<string[]>;
    /** Drops a context's variables, and ends the code that runs in it. */
    restart(context?: string): Promise<void>;
    /** Ends a context's process, and drops its variables. @param {string} context */
    remove(context: string): Promise<void>;
    #private;
}
/**
 * Something that code has displayed, in each form that it offers.
 */
export type Result = {
    /**
     * It is the value of the last expression.
     */
    isMainResult: boolean;
    text?: string | undefined;
    html?: string | undefined;
    markdown?: string | undefined;
    svg?: string | undefined;
    latex?: string | undefined;
    json?: unknown;
    png?: Uint8Array | undefined;
    jpeg?: Uint8Array | undefined;
    pdf?: Uint8Array | undefined;
};
export type Execution = {
    results: Result[];
    /**
     * The value of the last expression.
     */
    text?: string | undefined;
    stdout: string;
    stderr: string;
    /**
     * TimeoutError means that the code was
     * interrupted, and ContextDied that its variables are gone.
     */
    error?: {
        name: string;
        value: string;
        traceback: string;
    } | undefined;
    /**
     * Something is missing: stdout, stderr and results hold at most 64 MiB each.
     */
    truncated: boolean;
    /**
     * What the sandbox has lost since the last call, or which hosts it was refused.
     */
    notice?: string | undefined;
};
export type CodeOptions = {
    /**
     * The ID of a context. Each language has a default one.
     */
    context?: string | undefined;
    /**
     * python, bash, javascript or typescript. The default is the context's, or python.
     */
    language?: string | undefined;
    /**
     * Variables for this code only.
     */
    envs?: Record<string, string> | undefined;
    /**
     * After how many seconds the code is interrupted. The default is 60, and 0 means never.
     */
    timeout?: number | undefined;
    onStdout?: ((text: string) => unknown) | undefined;
    onStderr?: ((text: string) => unknown) | undefined;
    onResult?: ((result: Result) => unknown) | undefined;
    /**
     * Cancels the call, which interrupts the code.
     */
    signal?: AbortSignal | undefined;
};
