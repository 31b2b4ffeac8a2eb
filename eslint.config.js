// For scripts/lint, which leaves the files of release 0.1.0 alone.
"use strict";
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  { languageOptions: { globals: globals.node } },
  { files: ["**/*.js"], languageOptions: { sourceType: "commonjs" } },
  // Tests hand functions to the browser.
  { files: ["tests/page/**"], languageOptions: { globals: globals.browser } },
  {
    // The scripts of the page share their names. tsc sees all of them, and finds a name that none has.
    files: ["page/**"],
    languageOptions: { sourceType: "script" },
    rules: { "no-undef": "off", "no-unused-vars": ["error", { vars: "local" }] },
  },
];
