/// <reference lib="esnext.disposable" preserve="true" />
import { checked } from "./options.js";
import { startPlugin } from "./plugin.js";
import { Settings } from "./settings.js";
import { Transport, transports } from "./transport.js";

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
  #transport;
  #stopPlugin = () => {};

  /** @param {ClientOptions} [options] */
  constructor(options = {}) {
    const { token, tokenFile } = checked(options, "url token tokenFile namespace caFile proxy");
    if (token !== undefined && tokenFile !== undefined) throw new TypeError("give either token or tokenFile, not both");
    this.#transport = new Transport(new Settings(options));
    transports.set(this, this.#transport);
  }

  /**
   * Returns a client with the rights of a kubeconfig's user. It runs kubectl's sandbox plugin as a local gateway,
   * which ends with close or with the program. The defaults are kubectl's.
   * @param {{kubeconfig?: string, context?: string, namespace?: string}} [options]
   */
  static async fromKubeconfig(options = {}) {
    const { url, token, namespace, stop } = await startPlugin(checked(options, "kubeconfig context namespace"));
    const client = new Client({ url, token, namespace, proxy: "" });
    client.#stopPlugin = stop;
    return client;
  }

  /** Ends the connections, with the calls that still run, and the plugin. It releases no sandbox. */
  close() {
    this.#transport.close();
    this.#stopPlugin();
  }

  [Symbol.dispose]() {
    this.close();
  }
}
