#!/usr/bin/env bash
# Builds the manual as a website in build/site. `site.sh test` then tests the build's checks, and the site in Chromium.
# `site.sh types` only compiles the code that builds it.
set -euo pipefail
ops/scripts/npm.sh packages/site
ops/scripts/sdk.sh install

contracts=build/site.work/contracts
outdated() { [ ! -e "$contracts/done" ] || [ -n "$(find packages/contracts/src packages/contracts-bedrock -newer "$contracts/done")" ]; }
if [ "${1:-}" != types ] && outdated; then
  rm -rf "$contracts"
  GOWORK=off "${GO:-go}" run ./packages/contracts-bedrock/cmd/build -doc "$contracts"
  touch "$contracts/done"
fi

cd packages/site
../sdk/node_modules/.bin/tsc # much quicker than the version that TypeDoc needs
[ "${1:-}" != types ] || exit 0
node dist/main.js
[ "${1:-}" = test ] || exit 0
node --test-reporter=spec dist/build.test.js
browser=$(../../ops/scripts/chromium.sh site) || exit 0
CHROMIUM=$browser node --test-reporter=spec dist/browser.test.js
