import { inspect } from "node:util";

/**
 * Returns the options, or throws if one of them is not known. Ignoring it could ignore what the caller relies on.
 * @template {object} T
 * @param {T} options @param {string} names The known ones, separated by spaces.
 */
export function checked(options, names) {
  if (typeof options !== "object" || options === null) throw wrongOption("options", options, "an object");
  const known = names.split(" ");
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && !known.includes(name));
  if (unknown) throw new TypeError(`the option "${unknown[0]}" is not known here: give only ${known.join(", ")}`);
  return options;
}

/** @param {string} name @param {unknown} value @param {string} remedy */
export function wrongOption(name, value, remedy) {
  return new TypeError(`${name} is ${inspect(value).slice(0, 100)}: give ${remedy}`);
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
