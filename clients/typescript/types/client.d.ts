/// <reference lib="esnext.disposable" preserve="true" />
/**
 * @typedef {object} ClientOptions What is left out comes from the environment.
 * @property {string} [url] The gateway's URL.
 * @property {string | (() => string)} [token] A token or a key, or a function that is called whenever one is needed.
 * @property {string} [tokenFile] A file with the token. It is read again whenever the token is needed.
 * @property {string} [namespace] The namespace of the runtimes.
 * @property {string} [caFile] A PEM file with the certificate authorities to trust, in place of Node's own.
 * @property {string} [proxy] The URL of an HTTP proxy through which the gateway is reached. "" means none.
 */
/** A gateway, a credential for it, and the connections to it. Give it to Sandbox.create, connect or list. */
export class Client {
    /**
     * Returns a client with the rights of a kubeconfig's user. It runs kubectl's sandbox plugin as a local gateway,
     * which ends with close or with the program. The defaults are kubectl's.
     * @param {{kubeconfig?: string, context?: string, namespace?: string}} [options]
     */
    static fromKubeconfig(options?: {
        kubeconfig?: string;
        context?: string;
        namespace?: string;
    }): Promise<Client>;
    /** @param {ClientOptions} [options] */
    constructor(options?: ClientOptions);
    /** Ends the connections, with the calls that still run, and the plugin. It releases no sandbox. */
    close(): void;
    [Symbol.dispose](): void;
    #private;
}
/**
 * What is left out comes from the environment.
 */
export type ClientOptions = {
    /**
     * The gateway's URL.
     */
    url?: string | undefined;
    /**
     * A token or a key, or a function that is called whenever one is needed.
     */
    token?: string | (() => string) | undefined;
    /**
     * A file with the token. It is read again whenever the token is needed.
     */
    tokenFile?: string | undefined;
    /**
     * The namespace of the runtimes.
     */
    namespace?: string | undefined;
    /**
     * A PEM file with the certificate authorities to trust, in place of Node's own.
     */
    caFile?: string | undefined;
    /**
     * The URL of an HTTP proxy through which the gateway is reached. "" means none.
     */
    proxy?: string | undefined;
};
