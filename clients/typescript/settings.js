// Where the gateway is, and who calls it. What a Client leaves out is read from the environment when it is needed.
import { readFileSync } from "node:fs";
import { errorFor, optional, withoutEmpty } from "./gateway.js";

const defaultGateway = "http://sandbox-gateway.sandbox-system:8080";
const namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";

/** @param {string} message @param {unknown} [cause] */
export const misconfigured = (message, cause) => errorFor("Configuration", message, cause ? { cause } : {});

/** @param {string} file @param {string} setting The option or variable that names the file. */
function read(file, setting) {
  try {
    return readFileSync(file, "utf8");
  } catch (cause) {
    throw misconfigured(`reading ${setting}: ${cause}`, cause);
  }
}

export class Settings {
  #given;

  /** @param {import("./client.js").ClientOptions} given */
  constructor(given) {
    this.#given = { ...given };
    /** The option or variable that holds the gateway's URL, for messages. */
    this.urlSetting = given.url === undefined ? "OMNIA_SANDBOX_GATEWAY" : "the Client's url";
    this.proxySetting = given.proxy === undefined ? "OMNIA_SANDBOX_PROXY" : "the Client's proxy";
  }

  /** Returns the proxy through which the gateway is reached, if there is one. */
  proxy() {
    const text = this.#given.proxy ?? process.env.OMNIA_SANDBOX_PROXY;
    if (!text) return undefined;
    if (/^\s*https?:\/\/[^/?#]+\/?\s*$/i.test(text) && URL.canParse(text)) return new URL(text);
    // The message leaves the text out, because that may have a password.
    throw misconfigured(`${this.proxySetting} is not valid: give a URL like http://proxy.example.com:3128`);
  }

  /** Returns the certificates to trust in place of Node's own, if there are any. */
  ca() {
    const { caFile } = this.#given;
    if (caFile === undefined) return undefined;
    const certificates = read(caFile, "caFile");
    // Node would ignore other content, and trust its own authorities if the file is empty.
    if (certificates.includes("CERTIFICATE-----")) return certificates;
    throw misconfigured(`caFile ${caFile} has no certificate: give a file in PEM format`);
  }

  authHeaders() {
    return { Authorization: `Bearer ${this.#token()}` };
  }

  /**
   * Returns a sandbox's URL for MCP.
   * @param {string} runtime @param {string} session @param {import("./typedefs.js").ConnectOptions} options
   */
  sandboxUrl(runtime, session, { sandbox, namespace, instance, port, path, transport }) {
    const gateway = this.#given.url ?? (process.env.OMNIA_SANDBOX_GATEWAY || defaultGateway);
    if (!/^https?:\/\//.test(gateway) || !URL.canParse(gateway)) {
      throw misconfigured(`${this.urlSetting} is "${gateway}": give a URL like ${defaultGateway}`);
    }
    const names = [namespace || this.#namespace(), runtime, session, ...(sandbox ? [sandbox] : [])];
    // A name like ".." would address another session.
    if (!names.every((name) => name && /^[a-z0-9]/i.test(name))) {
      const got = JSON.stringify(names);
      throw misconfigured(`namespace, runtime, session and sandbox must begin with a letter or digit: got ${got}`);
    }
    const url = new URL(`${gateway.replace(/\/+$/, "")}/mcp/${names.map(encodeURIComponent).join("/")}`);
    url.search = new URLSearchParams(withoutEmpty({ instance, port, path, transport })).toString();
    return url.href;
  }

  #token() {
    const token = this.#readToken();
    if (typeof token === "string" && /^\S+$/.test(token.trim())) return token.trim();
    const remedy = "set OMNIA_SANDBOX_TOKEN_FILE or OMNIA_SANDBOX_TOKEN, or give a Client token or tokenFile";
    throw misconfigured(`give a token for the audience sandbox-gateway: ${remedy}`);
  }

  /** Reads the token anew, because projected tokens rotate. */
  #readToken() {
    const { token, tokenFile } = this.#given;
    if (token !== undefined) return typeof token === "function" ? token() : token;
    if (tokenFile !== undefined) return read(tokenFile, "tokenFile");
    const file = process.env.OMNIA_SANDBOX_TOKEN_FILE;
    return file ? read(file, "OMNIA_SANDBOX_TOKEN_FILE") : process.env.OMNIA_SANDBOX_TOKEN;
  }

  #namespace() {
    const configured = this.#given.namespace || process.env.OMNIA_SANDBOX_NAMESPACE;
    const namespace = configured || optional(() => readFileSync(namespaceFile, "utf8").trim());
    if (namespace) return namespace;
    const claims = this.#token().split(".")[1];
    const subject = String(optional(() => JSON.parse(Buffer.from(claims, "base64url").toString()).sub));
    if (subject.startsWith("system:serviceaccount:")) return subject.split(":")[2];
    throw misconfigured("the namespace is not known: give namespace, or set OMNIA_SANDBOX_NAMESPACE");
  }
}
