// Requests through the HTTP proxy of a Client. Node's proxyEnv would ignore caFile for the proxy's own certificate.
import http from "node:http";
import https from "node:https";
import { isIP } from "node:net";
import { unescape } from "node:querystring";
import tls from "node:tls";

/**
 * Begins a request to a proxy.
 * @param {URL} proxy @param {string} host The gateway's. @param {https.RequestOptions} options
 */
export function requestTo(proxy, host, options) {
  const credential = Buffer.from(unescape(`${proxy.username}:${proxy.password}`)).toString("base64");
  const headers = { ...options.headers, host, ...(proxy.username && { "Proxy-Authorization": `Basic ${credential}` }) };
  // Node would check the proxy's certificate against the Host header.
  const servername = isIP(proxy.hostname.replace(/[[\]]/g, "")) ? "" : proxy.hostname;
  return (proxy.protocol === "https:" ? https : http).request(proxy.origin, { ...options, headers, servername });
}

/**
 * Returns an agent whose TLS connections pass through a proxy, which therefore sees no token.
 * @param {URL} proxy @param {https.AgentOptions} options @param {number} timeout For the proxy's answer.
 */
export function tunnelAgent(proxy, options, timeout) {
  /** @param {tls.ConnectionOptions} target @param {(error: Error | null, socket?: tls.TLSSocket) => void} done */
  function createConnection(target, done) {
    const path = `${target.host?.includes(":") ? `[${target.host}]` : target.host}:${target.port}`;
    const request = requestTo(proxy, path, { method: "CONNECT", path, agent: false, ca: options.ca, timeout });
    request.on("timeout", () => request.destroy(new Error("timed out")));
    request.on("error", done);
    request.on("connect", ({ statusCode = 0 }, socket) => {
      if (statusCode === 200) return done(null, tls.connect({ ...target, socket: socket.setTimeout(0) }));
      socket.destroy();
      const code = statusCode < 500 ? "PROXY_REFUSED" : "PROXY_FAILED";
      done(Object.assign(new Error(`the proxy answered HTTP ${statusCode}`), { code }));
    });
    request.end();
  }
  return Object.assign(new https.Agent(options), { createConnection });
}
