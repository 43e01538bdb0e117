// Calls the URL of the first argument with npm's MCP client. The second argument is a script that deletes the claim.
import { execSync } from "node:child_process";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const [url, deleteClaim] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${process.env.OMNIA_SANDBOX_TOKEN}` };
const client = new Client({ name: "test", version: "1" });
await client.connect(new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers } }));

async function uname() {
  const { content } = await client.callTool({ name: "run_command", arguments: { command: "uname -s" } });
  return JSON.stringify(content);
}

const tools = (await client.listTools()).tools.map((tool) => tool.name);
const first = await uname();
execSync(deleteClaim);
console.log(JSON.stringify({ tools, first, second: await uname() }));
await client.close();
