// consumers.sh compiles this program as CommonJS and as an ES module, and runs it.
import { Client, Sandbox, SandboxError } from "omnia-sandboxes";

async function main() {
  const imported = await import("omnia-sandboxes");
  // @ts-expect-error The declarations must not have degraded to any.
  void Sandbox.missing;
  const client = new Client({ url: "not a URL" });
  const error = await imported.Sandbox.list("agent", { client }).catch((error: unknown) => error);
  console.log(imported.Sandbox === Sandbox, error instanceof SandboxError);
}

main();
