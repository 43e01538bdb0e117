// Both packages have the same classes, methods, arguments and fields. A name is written like Sandbox.create.keepFor.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { test } from "node:test";
import { checker, exported, membersOf, propertiesOf, signaturesOf } from "./declarations.mjs";

const onlyPython = {
  "TypeScript has no blocking form to tell them from": /^Async(Sandbox|CommandHandle)$/,
  "TypeScript declares it within Execution": /^ExecutionError$/,
  "arguments is reserved in JavaScript": /^Sandbox\.call\.arguments$/,
  "TypeScript passes AbortSignal.timeout": /^CommandHandle\.wait\.timeout$/,
  "Python iterates where TypeScript calls back": /^(CommandHandle\.output|Files\.watchDir\.timeout|Watch\.close)$/,
};

const onlyTypeScript = {
  "Python has keyword arguments, and built-in types": /^(\w+Options?|Settings|ReadLimits|Input|ToolResult)$/,
  "Python cancels a task": /\.signal$/,
  "arguments is reserved in JavaScript": /^Sandbox\.call\.args$/,
  "Python reads output only during a wait": /^(CommandHandle\.disconnect|Pty\.create\.on(Stdout|Stderr|Data))$/,
  "Python iterates where TypeScript calls back": /^(Files\.watchDir\.onEvent|Watch\.(stop|done))$/,
};

function pythonNames() {
  const probe = fileURLToPath(new URL("../../hack/compat/public_names.py", import.meta.url));
  return execFileSync("python3", [probe, "omnia_sandboxes"], { encoding: "utf8" })
    .match(/^\S+/gm)
    .map((name) => name.replace("Client.__init__", "Client"))
    .filter((name) => !/__|\.(self|cls)$/.test(name))
    .map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()));
}

/** An object of options stands for its properties. */
function argumentsOf(symbol) {
  return signaturesOf(symbol)
    .flatMap(({ parameters }) => parameters)
    .flatMap((parameter) => {
      const options = propertiesOf(checker.getTypeOfSymbol(parameter));
      return options.length ? options : [parameter];
    });
}

function typeScriptNames() {
  const withArguments = (path, symbol) => [path, ...argumentsOf(symbol).map(({ name }) => `${path}.${name}`)];
  return exported.flatMap((symbol) => [
    ...withArguments(symbol.name, symbol),
    ...membersOf(symbol).flatMap((member) => withArguments(`${symbol.name}.${member.name}`, member)),
  ]);
}

function assertOnly(justified, names, others) {
  const missing = names.filter((name) => !others.includes(name));
  const outermost = missing.filter((name) => !missing.some((outer) => name.startsWith(`${outer}.`)));
  assert.deepEqual(
    outermost.filter((name) => !Object.values(justified).some((pattern) => pattern.test(name))),
    [],
  );
  for (const pattern of Object.values(justified)) {
    assert.ok(
      outermost.some((name) => pattern.test(name)),
      `${pattern} is no longer a difference: remove it`,
    );
  }
}

const python = pythonNames();
const typeScript = typeScriptNames();

test("TypeScript has everything that Python has", () => assertOnly(onlyPython, python, typeScript));

test("Python has everything that TypeScript has", () => assertOnly(onlyTypeScript, typeScript, python));
