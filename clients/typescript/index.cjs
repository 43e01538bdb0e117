// The entry for require. It returns the ES module itself, so that require and import share one copy of each class.
try {
  module.exports = require("./index.js");
} catch (cause) {
  const { code } = /** @type {{code?: string}} */ (cause);
  if (code !== "ERR_REQUIRE_ESM") throw cause;
  const message =
    'require("omnia-sandboxes") needs Node.js 20.19, 22.12 or later: ' +
    'upgrade Node.js, or load the package with await import("omnia-sandboxes")';
  throw Object.assign(new Error(message, { cause }), { code });
}
