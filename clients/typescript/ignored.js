import { compileRule, namesOf } from "./patterns.js";

/** The rules of a .dockerignore. The last one that matches a path, or a folder above it, decides. */
export class Ignored {
  #lastFirst;

  /** @param {string} text */
  constructor(text) {
    const lines = text.split("\n").filter((line) => line.trim() && !line.startsWith("#"));
    this.#lastFirst = lines.reverse().map((line) => {
      const pattern = line.trim().replace(/^!\s*/, "");
      return { ignores: !line.trim().startsWith("!"), rule: compileRule(namesOf(pattern).join("/")) };
    });
    this.hasExceptions = this.#lastFirst.some(({ ignores }) => !ignores);
  }

  /** @param {string} path */
  has(path) {
    const paths = path.split("/").map((_, depth, names) => names.slice(0, depth + 1).join("/"));
    return this.#lastFirst.find(({ rule }) => paths.some((path) => rule.test(path)))?.ignores ?? false;
  }
}
