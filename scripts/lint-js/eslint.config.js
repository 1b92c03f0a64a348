// SPDX-License-Identifier: Apache-2.0
// CommonJS, so that NODE_PATH finds the packages in the cache of scripts/lint.sh.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: 'error',
      'max-len': ['error', 150],
      'max-lines': ['error', 600],
      'max-lines-per-function': ['error', 70],
      'no-eval': 'error',
      'no-restricted-properties': ['error', ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({ property }))],
      'no-shadow': 'error',
      'no-var': 'error',
      'prefer-const': 'error',
    },
  },
  { files: ['scripts/**/*.js'], languageOptions: { sourceType: 'commonjs' } },
];
