#!/usr/bin/env bash
# Tests an app as its developer would: in a new folder outside the checkout, with the npm tarballs of a release.
#
#   dev.sh            today's app
#   dev.sh released   what the last release's manual quotes of that release's app
set -euo pipefail
read -r release commit < <(tail -n 1 ops/releases)
if [ "${1:-}" = released ] && ! git cat-file -e "$commit" 2>/dev/null; then
  echo "SKIPPED: the release $release is not in this clone: git fetch --unshallow"
  exit
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ops/install/npm.sh build/dev-contracts "$work"
ops/scripts/npm.sh packages/dev-e2e
# Node 22 also has to install the app: an older one leaves out the optional binaries of Hardhat and Vitest.
for node in "$PWD"/packages/dev-e2e/node_modules/node-*/bin; do PATH=$node:$PATH; done

if [ "${1:-}" = released ]; then
  git archive --prefix app/ "$commit:packages/dev-e2e/app" | tar -x -C "$work"
else
  cp -R packages/dev-e2e/app "$work"
fi
cd "$work/app"
npm install --ignore-scripts --prefer-offline --save-optional ../op-shared-sequencer-*.tgz
export HARDHAT_DISABLE_TELEMETRY=true CI=true NO_COLOR=1 # outside of CI, Hardhat downloads a banner
vitest=(npx --no -- vitest run --dir vitest --no-file-parallelism --testTimeout 300000 --hookTimeout 300000)
npx --no -- hardhat test
if [ "${1:-}" = released ]; then
  npx --no -- hardhat --config tools/hardhat.config.ts test nodejs tools/test/matchers.ts
  first_router='simulations of bundles and intents have budgets'
  "${vitest[@]}" --testNamePattern "^(?!.*$first_router)" loans outcomes pitfalls budget
  exit
fi
# Hardhat would run these files in one process, where one file's plugins for chai reach the others.
for file in tools/test/*.ts; do npx --no -- hardhat --config tools/hardhat.config.ts test nodejs "$file"; done
"${vitest[@]}"
npx --no -- tsc
