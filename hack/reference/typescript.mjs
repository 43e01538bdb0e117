// Prints the reference of the TypeScript package, which the compiler reads. hack/update-docs.sh runs it.
// The options of a call are often an intersection of several types. Unlike TypeDoc, this lists them in one table.
import { checker, exported, membersOf, propertiesOf, signaturesOf, ts } from "../../clients/test/declarations.mjs";

/** @import * as TS from "../../clients/typescript/node_modules/typescript/lib/typescript.js" */

const width = 100;
const introduction = `# TypeScript package

Import these classes and types from \`omnia-sandboxes\`. Times are in seconds.
[The guide](../use/clients.md) has examples, and explains the
[options of \`create\`](../use/clients.md#get-and-release-a-sandbox), which other calls share.
The option \`user\` needs a class with [full root](../use/classes.md#full-root).`;

/** The declarations of the options that are listed with a call, and so need no section of their own. */
const listedOptions = new Set();

/** @param {TS.Symbol | TS.Signature} item */
const comment = (item) => ts.displayPartsToString(item.getDocumentationComment(checker));

/** Returns a declaration's type as it is written, on one line. @param {TS.Declaration | undefined} node */
function typeOf(node) {
  const text = /** @type {TS.HasType} */ (node).type?.getText() ?? "";
  return text
    .replace(/import\(.*?\)\./g, "")
    .replace(/\s+/g, " ")
    .replaceAll("; }", " }");
}

/** Returns the name and the type of a property or a parameter. @param {TS.Symbol} symbol */
function declared({ name, declarations = [] }) {
  const node = /** @type {TS.PropertySignature | TS.ParameterDeclaration} */ (declarations[0]);
  if (!node.questionToken) return [name, typeOf(node)];
  return [`${name}?`, typeOf(node).replace(/^\((.*)\) \| undefined$| \| undefined$/, "$1")];
}

/** @param {string} title @param {TS.Symbol[]} properties */
function table(title, properties) {
  const rows = properties.map((property) => {
    const cells = [...declared(property).map((text) => `\`${text}\``), comment(property).replace(/\s+/g, " ")];
    return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  });
  return rows.length ? [`| ${title} | Type | Description |`, "| --- | --- | --- |", ...rows].join("\n") : "";
}

/** Options without comments get no table, so they are spelled out here. @param {TS.Symbol} parameter */
function parameterText(parameter) {
  const [name, type] = declared(parameter);
  const options = parameter.name === "options" ? propertiesOf(checker.getTypeOfSymbol(parameter)) : [];
  if (!options.length || options.some(comment)) return `${name}: ${type}`;
  return `${name}: { ${options.map((option) => declared(option).join(": ")).join("; ")} }`;
}

/** @param {string} callee @param {TS.Signature} signature */
function* call(callee, signature) {
  const declaration = signature.getDeclaration();
  const parameters = signature.parameters.map(parameterText);
  const returns = declaration.type ? `: ${typeOf(declaration)}` : "";
  const line = `${callee}(${parameters.join(", ")})${returns}`;
  const wrapped = line.length > width ? `${callee}(\n  ${parameters.join(",\n  ")},\n)${returns}` : line;
  yield ["```ts", wrapped, "```"].join("\n");
  yield comment(signature);
  yield signature.parameters
    .filter(comment)
    .map((item) => `- \`${item.name}\`: ${comment(item)}`)
    .join("\n");
  const result = ts.getJSDocReturnTag(declaration)?.comment;
  if (result) yield `Result: ${ts.getTextOfJSDocComment(result)}`;

  const parameter = signature.parameters.find(({ name }) => name === "options");
  if (!parameter) return;
  const type = checker.getTypeOfSymbol(parameter).getNonNullableType();
  const options = propertiesOf(type);
  for (const option of options) listedOptions.add(option.declarations?.[0]);
  if (!options.some(comment)) return;
  if (type.aliasSymbol) yield comment(type.aliasSymbol);
  yield table("Option", options);
}

/** @param {TS.Symbol} symbol */
function* classSection(symbol) {
  yield `### ${symbol.name}`;
  yield comment(symbol);
  for (const signature of signaturesOf(symbol)) yield* call(`new ${symbol.name}`, signature);
  yield table(
    "Field",
    membersOf(symbol).filter((member) => !signaturesOf(member).length),
  );
  const variable = symbol.name.replace(/^./, (first) => first.toLowerCase());
  const instance = sandboxMembers.includes(variable) ? `sandbox.${variable}` : variable;
  for (const method of membersOf(symbol).filter((member) => signaturesOf(member).length)) {
    if (!comment(method)) throw new Error(`${symbol.name}.${method.name} is public: give it a comment`);
    yield `#### ${symbol.name}.${method.name}`;
    const receiver = symbol.exports?.get(method.escapedName) === method ? symbol.name : instance;
    for (const signature of signaturesOf(method)) yield* call(`${receiver}.${method.name}`, signature);
  }
}

/** @param {TS.Symbol} symbol */
function* typeSection(symbol) {
  yield `### ${symbol.name}`;
  yield comment(checker.getDeclaredTypeOfSymbol(symbol).aliasSymbol ?? symbol);
  yield table("Field", membersOf(symbol)) || `\`${typeOf(symbol.declarations?.[0])}\``;
}

/** @param {TS.Symbol} symbol */
const isClass = (symbol) => Boolean(symbol.flags & ts.SymbolFlags.Class);

/** @param {TS.Symbol} symbol */
const isError = (symbol) => Boolean(checker.getDeclaredTypeOfSymbol(symbol).getProperty("stack"));

/** @param {TS.Symbol} symbol */
const isOptions = (symbol) => membersOf(symbol).some((member) => listedOptions.has(member.declarations?.[0]));

/** @param {TS.Symbol} symbol */
const sortKey = ({ name }) => (name === "Sandbox" || name === "SandboxError" ? ` ${name}` : name);

/** @param {string} title @param {(symbol: TS.Symbol) => boolean} belongs @param {typeof typeSection} section */
function group(title, belongs, section) {
  const symbols = exported.filter(belongs).sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  return {
    index: `**${title}:** ${symbols.map(({ name }) => `[${name}](#${name.toLowerCase()})`).join(", ")}`,
    body: [`## ${title}`, ...symbols.flatMap((symbol) => [...section(symbol)])],
  };
}

const sandboxMembers = exported
  .filter(({ name }) => name === "Sandbox")
  .flatMap(membersOf)
  .map(({ name }) => name);
const groups = [
  group("Classes", (symbol) => isClass(symbol) && !isError(symbol), classSection),
  group("Types", (symbol) => !isClass(symbol) && !isOptions(symbol), typeSection),
  group("Errors", isError, classSection),
];
const paragraphs = [introduction, ...groups.map(({ index }) => index), ...groups.flatMap(({ body }) => body)];
console.log(paragraphs.filter(Boolean).join("\n\n"));
