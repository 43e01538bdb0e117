// consumers.sh compiles this program as CommonJS and as an ES module, and runs it against the fake gateway.
import { type CommandResult, Sandbox, ToolError } from "omnia-sandboxes";

async function main() {
  const imported = await import("omnia-sandboxes");
  const sandbox: Sandbox = await imported.Sandbox.create("agent");
  const result: CommandResult = await sandbox.commands.run("printf hello");
  // @ts-expect-error The declarations must not have degraded to any.
  void result.missing;
  const error = await sandbox.files.read("missing").catch((error: unknown) => error);
  console.log(result.stdout, sandbox instanceof Sandbox, error instanceof ToolError);
  await sandbox.kill();
}

main();
