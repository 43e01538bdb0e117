// What to say about an error response that comes from a proxy in front of the gateway.

const chart = "(Helm value gateway.ingress.controller)";
/** @type {[number[], string][]} */
const remedies = [
  [[413], `raise its limit on request bodies ${chart}`],
  [[408, 499, 504], `raise its timeouts ${chart}`],
  [[502, 503], `check that the gateway is ready, and raise the proxy's timeouts ${chart}`],
  [[407], "give its user and password in OMNIA_SANDBOX_PROXY or the Client's proxy"],
  [[401, 403], "have it pass requests on without a sign-in or a filter of its own"],
];
const otherRemedy = "check the scheme and the host in OMNIA_SANDBOX_GATEWAY or a Client's url, and the proxy's routes";

/**
 * Returns the message for an error that is not JSON. The gateway's own are plain text with nosniff.
 * @param {import("node:http").IncomingMessage} response @param {string} text
 */
export function describe({ statusCode, statusMessage, headers }, text) {
  const isPage = headers["content-type"]?.toLowerCase().startsWith("text/html");
  if (!isPage && headers["x-content-type-options"] === "nosniff") return `HTTP ${statusCode}: ${text}`;
  const said = isPage || !text ? statusMessage : text.replace(/\s+/g, " ").slice(0, 200);
  const remedy = remedies.find(([statuses]) => statuses.includes(Number(statusCode)))?.[1] ?? otherRemedy;
  return `HTTP ${statusCode}: ${said}; this came from a proxy in front of the gateway: ${remedy}`;
}
