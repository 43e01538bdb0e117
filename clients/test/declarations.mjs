// The TypeScript package's public declarations, as the compiler resolves them. surface.test.mjs and the generator of
// docs/reference/typescript.md read them.
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

/** @import * as TS from "../typescript/node_modules/typescript/lib/typescript.js" */

const entry = fileURLToPath(new URL("../typescript/index.d.ts", import.meta.url));

/** @type {typeof TS} */
export const ts = createRequire(entry)("typescript");

const program = ts.createProgram([entry], {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  lib: ["lib.es2018.d.ts"],
  types: [],
});

export const checker = program.getTypeChecker();

const index = checker.getSymbolAtLocation(/** @type {TS.SourceFile} */ (program.getSourceFile(entry)));

export const exported = checker.getExportsOfModule(/** @type {TS.Symbol} */ (index)).map((symbol) => {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
});

/** Returns the public properties of a type, without those of JavaScript's own types. @param {TS.Type} type */
export function propertiesOf(type) {
  return type
    .getNonNullableType()
    .getProperties()
    .filter(({ name, declarations = [] }) => {
      const isOurs = declarations.some((node) => !program.isSourceFileDefaultLibrary(node.getSourceFile()));
      return isOurs && /^[a-z]|^_meta$/.test(name);
    });
}

/** Returns the members of an exported type, or those that a class does not inherit. @param {TS.Symbol} symbol */
export function membersOf(symbol) {
  const members = propertiesOf(checker.getDeclaredTypeOfSymbol(symbol));
  if (!(symbol.flags & ts.SymbolFlags.Class)) return members;
  const statics = propertiesOf(checker.getTypeOfSymbol(symbol));
  return [...statics, ...members].filter((member) => member.valueDeclaration?.parent === symbol.valueDeclaration);
}

/**
 * Returns the overloads of a method, or the constructor of Client. Programs construct no other class themselves.
 * @param {TS.Symbol} symbol
 */
export function signaturesOf(symbol) {
  const type = checker.getTypeOfSymbol(symbol);
  if (symbol.name === "Client") return type.getConstructSignatures();
  return symbol.flags & ts.SymbolFlags.Method ? type.getCallSignatures() : [];
}
