import { inspect } from "node:util";

const warnings = new Set();

/** Returns a message for each option that is not known. @param {object} options @param {string} names */
function complaints(options, names) {
  const known = names.split(" ");
  const unknown = Object.entries(options).filter(([name, value]) => value !== undefined && !known.includes(name));
  return unknown.map(([name]) => `the option "${name}" is not known here: give only ${known.join(", ")}`);
}

/**
 * Returns the options, or throws if one of them is not known. Ignoring it could ignore what the caller relies on.
 * @template {object} T
 * @param {T} options @param {string} names The known ones, separated by spaces.
 */
export function checked(options, names) {
  const [complaint] = complaints(options, names);
  if (complaint) throw new TypeError(complaint);
  return options;
}

/**
 * Returns the options, and warns once about each that is not known. It is for the calls that ignored such options
 * in the first release, whose programs must keep working.
 * @template {object} T
 * @param {string} call @param {T} options @param {string} names
 * @returns {Partial<T>}
 */
export function tolerated(call, options, names) {
  // A method that serves as a callback gets any value.
  if (typeof options !== "object" || options === null) return {};
  for (const complaint of complaints(options, names)) warnOnce(`${call}: ${complaint}`);
  return options;
}

/** @param {string} name @param {unknown} value @param {string} remedy */
export function wrongOption(name, value, remedy) {
  return new TypeError(`${name} is ${inspect(value).slice(0, 100)}: give ${remedy}`);
}

/** @param {string} warning */
export function warnOnce(warning) {
  if (!warnings.has(warning)) process.emitWarning(warning, { code: "OMNIA_SANDBOX_UNKNOWN_OPTION" });
  warnings.add(warning);
}

/**
 * Describes a process to the tool server, which takes only strings. Programs without types also give numbers.
 * @param {string | readonly string[]} cmd @param {{cwd?: string, envs?: Record<string, string>}} options
 */
export function processConfig(cmd, { cwd, envs }) {
  const text = (/** @type {unknown} */ value) => (["number", "boolean"].includes(typeof value) ? String(value) : value);
  // Without a program, the class's shell runs.
  const [program, ...args] = typeof cmd === "string" ? ["", "-c", cmd] : cmd.map(text);
  const given = Object.entries(envs ?? {}).filter(([, value]) => value !== undefined && value !== null);
  return { cmd: program, args, cwd, envs: Object.fromEntries(given.map(([name, value]) => [name, text(value)])) };
}

/** Converts a timeout in seconds, where 0 means none. @param {number | undefined} seconds */
export function milliseconds(seconds) {
  if (seconds !== undefined && !(seconds >= 0))
    throw new TypeError(`timeout is ${seconds}: give a number of seconds, or 0 for no limit`);
  return seconds && Number.isFinite(seconds) ? Math.max(Math.round(seconds * 1000), 1) : 0;
}
