// Calls the URL of the first argument with npm's MCP client. Each line of the input is a call, and each line of the output its outcome.
import { createInterface } from "node:readline";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const headers = { Authorization: `Bearer ${process.env.OMNIA_SANDBOX_TOKEN}` };
const client = new Client({ name: "test", version: "1" });
await client.connect(new StreamableHTTPClientTransport(new URL(process.argv[2]), { requestInit: { headers } }));

for await (const line of createInterface({ input: process.stdin })) {
  const { name, args, timeout } = JSON.parse(line);
  const options = timeout ? { timeout, resetTimeoutOnProgress: true, onprogress: () => {} } : {};
  // Once it has listed the tools, the client validates each result against its tool's schema.
  const outcome = name ? client.callTool({ name, arguments: args }, undefined, options) : client.listTools();
  console.log(JSON.stringify(await outcome.catch((error) => ({ rejected: String(error) }))));
}
await client.close();
