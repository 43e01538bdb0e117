// Run commands and work with files in Omnia sandboxes. `npm run types` generates the .d.ts files from the comments.
export * from "./errors.js";
export * from "./typedefs.js";
export { Client } from "./client.js";
export { CodeContexts } from "./code.js";
export { CommandHandle } from "./command-handle.js";
export { Commands } from "./commands.js";
export { Files } from "./files.js";
export { Pty } from "./pty.js";
export { Sandbox } from "./sandbox.js";

/** @typedef {import("./client.js").ClientOptions} ClientOptions */
/** @typedef {import("./code.js").CodeOptions} CodeOptions */
/** @typedef {import("./code.js").Execution} Execution */
/** @typedef {import("./code.js").Result} Result */
