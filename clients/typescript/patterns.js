// The patterns that select a build's files: the rules of .dockerignore, and the sources of COPY.
import { posix } from "node:path";

const tokens = /\*\*\/?|\*|\?|\[\^?(?:\\.|[^\]\\])+\]|\\.|./gsu;
const ranges = /\\?(.)(?:-\\?(.))?/gsu;

/** @param {string} character */
const codeOf = (character) => Number(character.codePointAt(0));

/** @param {string} character */
const literal = (character) => `\\u{${codeOf(character).toString(16)}}`;

/**
 * Translates a token of Go's path.Match into a regular expression.
 * @param {string} token
 * @param {{lenient?: boolean}} [options] With lenient, a reversed range such as z-a is empty, and not an error.
 */
function translate(token, { lenient } = {}) {
  if (token.startsWith("*")) return "[^/]*";
  if (token === "?") return "[^/]";
  if (token === "[" || !token.startsWith("[")) return literal(token.replace(/^\\(?=.)/s, ""));
  const opening = token.startsWith("[^") ? "[^" : "[";
  const members = token.slice(opening.length, -1).replace(ranges, (_, low, high = low) => {
    return lenient && codeOf(low) > codeOf(high) ? "" : `${literal(low)}-${literal(high)}`;
  });
  return `${opening}${members}]`;
}

/** In a rule, ** stands for any number of folders. @param {string} pattern */
export function compileRule(pattern) {
  const isSuffix = /^\*\*[^/*?[\\][^*?[\\]*$/.test(pattern); // Only then does Docker let ** match a part of a name.
  const expression = pattern.replace(tokens, (token, offset) => {
    if (!token.startsWith("**")) return translate(token);
    return isSuffix || offset + token.length === pattern.length ? ".*" : "(?:.*/)?";
  });
  return new RegExp(`^${expression}$`, "su");
}

/** A name in a source also matches itself, as the folder [user-id] must. @param {string} name */
export function compileSource(name) {
  const expression = name.replace(tokens, (token) => translate(token, { lenient: true }));
  return new RegExp(`^(?:${Array.from(name, literal).join("")}|${expression})$`, "u");
}

/** @param {string} path */
export const namesOf = (path) => posix.normalize(path).split("/").filter(Boolean);
