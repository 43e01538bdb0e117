import { compileSource, namesOf } from "./patterns.js";

/** The paths that the sources of COPY match, with the folders above them and everything below. */
export class Needed {
  #patterns;

  /** @param {string[]} sources */
  constructor(sources) {
    this.#patterns = sources.map((source) => namesOf(`/${source}`).map(compileSource));
  }

  /** @param {string} path */
  has(path) {
    const names = path.split("/");
    return this.#patterns.some((pattern) => names.every((name, depth) => pattern[depth]?.test(name) ?? true));
  }
}
