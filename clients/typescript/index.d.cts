// @ts-ignore With --module node16, TypeScript assumes that require cannot load an ES module, and reports TS1479.
export * from "./index.js";
