// Does what transfer.py does, with the TypeScript package.
import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { Sandbox } from "../../../clients/typescript/index.js";

const sandbox = await Sandbox.create("my-agent");

/** @param {string} step @param {() => Promise<unknown>} action */
async function report(step, action) {
  console.log(`${step}: ${await action().catch((error) => `${error.name} ${error.reason} ${error.message}`)}`);
}

/** @param {number} size */
async function roundTrip(size, streamed = false) {
  const content = randomBytes(size);
  await sandbox.files.write("file", streamed ? Readable.from([content]) : content);
  return content.equals(await sandbox.files.read("file", { format: "bytes" })) ? "True" : "False";
}

async function firstOutput() {
  let onStdout;
  const first = new Promise((resolve) => (onStdout = resolve));
  const command = await sandbox.commands.run("printf early; sleep infinity", { background: true, onStdout });
  return first.finally(() => command.disconnect());
}

await report("900 kB", () => roundTrip(900_000));
await report("2 MB", () => roundTrip(2_000_000));
await report("20 MB streamed", () => roundTrip(20_000_000, true));
await report("2 MB in a tool call", async () => {
  return (await sandbox.commands.run("wc -c", { stdin: "a".repeat(2_000_000) })).stdout.trim();
});
await report("folder", () => sandbox.files.upload(dirname(process.argv[1]), "folder").then(() => "uploaded"));
await report("output", firstOutput);
await sandbox.kill();
