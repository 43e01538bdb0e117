// The kernel for JavaScript and TypeScript. Node reads it from stdin, which makes require and module global. The code
// shares that scope, so everything here is inside a function.
(() => {
  "use strict";
  const { AsyncLocalStorage, createHook } = require("node:async_hooks");
  const fs = require("node:fs");
  const process = require("node:process");
  const timers = require("node:timers");
  const { setImmediate: nextTurn, setTimeout: sleep } = require("node:timers/promises");
  const util = require("node:util");
  const vm = require("node:vm");
  const load = require;

  const maxResultBytes = 8 << 20;
  const maxErrorLength = 256 << 10;
  const callbackSeconds = 5;

  /** @typedef {{code: string, language: string, env: Record<string, string> | null, e2b: boolean}} Request */
  /** @typedef {{fail: (error: unknown) => void, timers: WeakRef<NodeJS.Timeout>[]}} Call */

  /** @type {Call | undefined} */
  let running;
  /** Tells the callbacks of the running code from those that earlier code has left. */
  const origin = new AsyncLocalStorage();
  const session = new (require("node:inspector").Session)();

  /** @param {object} event */
  const emit = (event) => fs.writeFileSync(4, `${JSON.stringify(event)}\n`);
  /** @param {string} name @param {string} message */
  const failure = (name, message) => Object.assign(new Error(message), { name, stack: `${name}: ${message}` });
  const interrupt = failure("Interrupted", "the code was interrupted");

  /**
   * Refuses a package that is not installed. Node would remember its own failed search, and miss it after npm install.
   * @param {string} source
   */
  function installed(source) {
    const name = /^(@[\w.-]+\/)?\w[\w.-]*(?=\/|$)/.exec(source)?.[0];
    const folders = name && load.resolve.paths(source);
    const mayHave = (/** @type {string} */ folder) => {
      const project = folder.replace(/node_modules$/, "package.json"); // A package may import itself.
      if (["", ".js", ".json"].some((ending) => fs.existsSync(`${folder}/${name}${ending}`))) return true;
      return project !== folder && fs.existsSync(project) && fs.readFileSync(project).includes(`"name": "${name}"`);
    };
    if (!folders || folders.some(mayHave)) return source;
    throw Object.assign(new Error(`Cannot find module '${source}'`), { code: "MODULE_NOT_FOUND" });
  }

  /** What rewritten code and the inspector call, as __sandbox. */
  const bridge = {
    /** @type {unknown} */
    value: undefined,
    meta: { url: require("node:url").pathToFileURL(module.filename).href, dirname: process.cwd(), main: true },
    /** @param {string} source @param {ImportCallOptions} [options] */
    import: async (source, options) => import(installed(source), options),
    /**
     * Returns a module's exports by their names, and the whole module for null. Unlike Node, it finds all the exports
     * of a CommonJS module.
     * @param {string} source @param {(string | null)[]} names @param {Record<string, string>} attributes
     */
    async pick(source, names, attributes) {
      const all = await bridge.import(source, { with: attributes });
      return names.map((name) => {
        if (name === null) return all;
        const owner = [all, Object(all.default)].find((exported) => name in exported);
        if (!owner) throw failure("SyntaxError", `the module ${source} has no export named ${name}`);
        return owner[name];
      });
    },
  };

  /** @param {string} code @returns {string} */
  function stripTypes(code) {
    const strip = /** @type {any} */ (load("node:module")).stripTypeScriptTypes;
    if (!strip) {
      throw failure("InterpreterUnavailable", `TypeScript needs Node.js 22.13 or later, not ${process.version}`);
    }
    const { emitWarning } = process;
    process.emitWarning = () => {}; // Callers take anything on stderr for a failure.
    try {
      return strip(code);
    } catch (/** @type {any} */ error) {
      throw failure(error.code === "ERR_NO_TYPESCRIPT" ? "InterpreterUnavailable" : "SyntaxError", error.message);
    } finally {
      process.emitWarning = emitWarning;
    }
  }

  /** Returns a statement that does what an import declaration does. @param {any} declaration */
  function importStatement({ source, specifiers, attributes = [] }) {
    const nameOf = (/** @type {any} */ node) => node.name ?? node.value;
    const locals = [];
    const names = [];
    for (const { type, local, imported } of specifiers) {
      locals.push(local.name);
      if (imported) names.push(nameOf(imported));
      else names.push(type === "ImportDefaultSpecifier" ? "default" : null);
    }
    const pairs = attributes.map((/** @type {any} */ { key, value }) => [nameOf(key), value.value]);
    const args = JSON.stringify([source.value, names, Object.fromEntries(pairs)]);
    return `const [${locals}] = await __sandbox.pick(...${args});`;
  }

  /** Rewrites imports and exports, which V8 accepts only in a module. Line numbers stay. @param {string} code */
  function asScript(code) {
    if (!/\b(import|export)\b/.test(code)) return code;
    const acorn = "internal/deps/acorn/acorn"; // Node's own parser
    const tree = load(`${acorn}/dist/acorn`).parse(code, {
      ecmaVersion: "latest",
      allowImportExportEverywhere: true,
      allowAwaitOutsideFunction: true,
    });
    let imports = "";
    /** @type {[number, number, string][]} */
    const edits = [];
    for (const node of tree.body) {
      if (node.type === "ImportDeclaration") imports += importStatement(node);
      else if (!node.type.startsWith("Export")) continue;
      const { start, end, declaration } = node;
      if (node.type === "ExportDefaultDeclaration" && !declaration.id) {
        edits.push([start, code.indexOf("default", start) + "default".length, ";exports.default ="], [end, end, ";"]);
      } else {
        edits.push([start, declaration?.start ?? end, ";"]);
      }
    }
    load(`${acorn}-walk/dist/walk`).simple(tree, {
      ImportExpression: (/** @type {any} */ { start }) => edits.push([start, start, "__sandbox."]),
      MetaProperty(/** @type {any} */ { meta }) {
        if (meta.name === "import") edits.push([meta.start, meta.end, "__sandbox"]);
      },
    });
    for (const [start, end, text] of edits.sort((a, b) => a[0] - b[0]).reverse()) {
      code = code.slice(0, start) + text + code.slice(start, end).replace(/./g, "") + code.slice(end);
    }
    return imports + code.replace(/^#!/, "//");
  }

  /** Returns the value that the inspector describes. @param {import("node:inspector").Runtime.RemoteObject} remote */
  function localValue({ objectId, value, unserializableValue }) {
    if (!objectId) return unserializableValue ? vm.runInThisContext(unserializableValue) : value;
    const functionDeclaration = "function () { 'use strict'; __sandbox.value = this; }";
    session.post("Runtime.callFunctionOn", { objectId, functionDeclaration });
    session.post("Runtime.releaseObjectGroup", { objectGroup: "code" });
    return bridge.value;
  }

  /**
   * Runs code as a browser's console does, which allows await, and declaring a variable of earlier code again. If its
   * value is a promise, that is awaited.
   * @param {Request} request @param {number} count
   */
  function evaluate({ code, language }, count) {
    return new Promise((resolve, reject) => {
      const script = asScript(language === "typescript" ? stripTypes(code) : code);
      const parameters = { expression: `${script}\n//# sourceURL=code-${count}`, replMode: true, objectGroup: "code" };
      session.post("Runtime.evaluate", parameters, (error, /** @type {any} */ outcome) => {
        if (error) return reject(error);
        const { result, exceptionDetails: details } = outcome;
        if (!details) return resolve(localValue(result));
        const thrown = localValue(details.exception ?? result);
        if (thrown instanceof SyntaxError && details.scriptId && !thrown.stack?.includes("code-")) {
          thrown.stack = `${thrown}\n    at code-${count}:${details.lineNumber + 1}`;
        }
        reject(thrown);
      });
    });
  }

  /** @param {any} value @param {boolean} e2b */
  function emitResult(value, e2b) {
    // Programs parse this text, so data is not abridged. For E2B's SDKs, the tool server removes the quotes again.
    const isData = Array.isArray(value) || value?.constructor === Object;
    const options = { depth: isData ? 20 : 2, maxArrayLength: null, maxStringLength: null, breakLength: Infinity };
    const text = e2b && typeof value === "string" ? `'${value}'` : util.inspect(value, { ...options, compact: true });
    if (Buffer.byteLength(JSON.stringify(text)) <= maxResultBytes) emit({ type: "result", is_main_result: true, text });
    else emit({ type: "stderr", text: "A result was left out, because the limit is 8 MiB. Write it to a file.\n" });
  }

  /** @param {unknown} thrown */
  function emitError(thrown) {
    const isError = thrown instanceof Error || util.types.isNativeError(thrown);
    const error = isError ? thrown : failure("Error", util.format("%s", thrown));
    const ownFrames = /\n +at .*(\[stdin\]|node:|evalmachine|new Promise).*/g;
    const [name, value, traceback] = [error.name, error.message, String(error.stack).replace(ownFrames, "")]
      .map(String)
      .map((text) => (text.length > maxErrorLength ? `${text.slice(0, maxErrorLength)} [the rest is left out]` : text));
    emit({ type: "error", name, value, traceback });
  }

  /** Sets or removes variables, and returns what undoes that. @param {Record<string, string | undefined>} variables */
  function setVariables(variables) {
    const before = Object.fromEntries(Object.keys(variables).map((name) => [name, process.env[name]]));
    for (const [name, value] of Object.entries(variables)) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
    return before;
  }

  /** Counts the timers, requests, connections and child processes that would keep a script running. */
  function pendingWork() {
    /** @type {string[]} */
    const types = /** @type {any} */ (process).getActiveResourcesInfo();
    return types.filter((type) => !/Server|Immediate/.test(type)).length;
  }

  /**
   * Runs code, and gives the callbacks that it has left some time, because their output would be lost afterwards.
   * @param {Request} request @param {number} count
   */
  async function runWithCallbacks(request, count) {
    const call = running;
    const earlier = pendingWork();
    emit({ type: "number_of_executions", execution_count: count });
    const value = await evaluate(request, count);
    await nextTurn(); // Node reports an unhandled rejection only then.
    const deadline = Date.now() + callbackSeconds * 1000;
    const isBusy = () => running === call && pendingWork() > earlier;
    while (isBusy() && Date.now() < deadline) await sleep(5, null, { ref: false });
    if (isBusy() && !request.e2b) {
      // Programs for E2B take anything on stderr for a failure.
      emit({ type: "stderr", text: "The code continues in the background. To get all its output, await it.\n" });
    }
    if (process.exitCode) throw failure("ExitStatus", String(process.exitCode));
    return value;
  }

  /** @param {Request} request @param {number} count */
  async function execute(request, count) {
    const before = setVariables(request.env ?? {});
    process.exitCode = 0;
    try {
      const value = await new Promise((resolve, fail) => {
        running = { fail, timers: [] };
        bridge.value = () => runWithCallbacks(request, count).then(resolve, fail);
        // Only this option interrupts a loop that never yields.
        origin.run(running, () => vm.runInThisContext("__sandbox.value()", { breakOnSigint: true }));
      });
      if (value !== undefined) emitResult(value, request.e2b);
    } catch (/** @type {any} */ error) {
      const interrupted = error === interrupt || error?.code === "ERR_SCRIPT_EXECUTION_INTERRUPTED";
      if (interrupted) clearTimers();
      emitError(interrupted ? interrupt : error);
    } finally {
      running = undefined;
      setVariables(before);
      emit({ type: "done" });
    }
  }

  /** Keeps interrupted code from continuing. Libraries share their timers between calls, and unref them. */
  function clearTimers() {
    for (const reference of running?.timers ?? []) {
      const timer = reference.deref();
      if (timer?.hasRef()) timers.clearTimeout(timer);
    }
  }

  /** @param {unknown} error */
  function onUncaught(error) {
    const source = origin.getStore() ?? running;
    if (source === running) running?.fail(error);
    else process.stderr.write(`Uncaught in earlier code: ${util.inspect(error)}\n`);
  }

  /**
   * Bypasses a stream's buffer, which could hold output beyond the end of its code. An interrupt in the middle of a
   * buffered write would also silence the stream for ever.
   * @param {NodeJS.WriteStream & {fd: number}} stream
   */
  function writeDirectly(stream) {
    const pause = new Int32Array(new SharedArrayBuffer(4));
    stream.write = (/** @type {any} */ chunk, /** @type {any} */ encoding, done = encoding) => {
      const data = typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
      let written = 0;
      do {
        try {
          written += fs.writeSync(stream.fd, data, written);
        } catch (/** @type {any} */ error) {
          if (error.code !== "EAGAIN") throw error;
          Atomics.wait(pause, 0, 0, 1);
        }
      } while (written < data.byteLength);
      if (typeof done === "function") process.nextTick(done);
      return true;
    };
  }

  Object.defineProperty(globalThis, "__sandbox", { value: bridge });
  // Scripts compare require.main with module before they do anything.
  const checkedRequire = Object.assign((/** @type {string} */ id) => load(installed(id)), load, { main: module });
  Object.assign(globalThis, { require: checkedRequire });
  process.execArgv = [];
  writeDirectly(process.stdout);
  writeDirectly(process.stderr);
  // This console gives its writes no callback. Those would pile up in a loop that never yields.
  Object.assign(console, new console.Console({ stdout: process.stdout, stderr: process.stderr, ignoreErrors: false }));
  process.on("SIGINT", () => running?.fail(interrupt));
  process.on("uncaughtException", onUncaught);
  process.on("unhandledRejection", onUncaught);
  createHook({
    init(_id, type, _trigger, /** @type {any} */ resource) {
      if (type === "Timeout" && origin.getStore() === running) running?.timers.push(new WeakRef(resource));
    },
  }).enable();
  session.connect();

  let count = 0;
  const requests = require("node:readline").createInterface(new (require("node:net").Socket)({ fd: 3 }));
  requests.on("line", (line) => execute(JSON.parse(line), ++count));
})();
