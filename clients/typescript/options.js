/**
 * Returns the options, or throws if one of them is not known. Ignoring it could ignore what the caller relies on.
 * @template {object} T
 * @param {T} options @param {string} names The known ones, separated by spaces.
 */
export function checked(options, names) {
  const known = names.split(" ");
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && !known.includes(name));
  if (unknown) throw new TypeError(`the option "${unknown[0]}" is not known here: give only ${known.join(", ")}`);
  return options;
}

/** Converts a timeout in seconds, where 0 means none. @param {number | undefined} seconds */
export function milliseconds(seconds) {
  if (seconds !== undefined && !(seconds >= 0)) throw new TypeError(`timeout is ${seconds}: give a number of seconds, or 0 for no limit`);
  return seconds && Number.isFinite(seconds) ? Math.max(Math.round(seconds * 1000), 1) : 0;
}
