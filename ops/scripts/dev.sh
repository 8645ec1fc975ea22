#!/usr/bin/env bash
# Tests an app as its developer would: in a new folder outside the checkout, with the npm tarballs of a release.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ops/install/npm.sh build/dev-contracts "$work"
ops/scripts/npm.sh packages/dev-e2e
# Node 22 also has to install the app: an older one leaves out the optional binaries of Hardhat and Vitest.
for node in "$PWD"/packages/dev-e2e/node_modules/node-*/bin; do PATH=$node:$PATH; done

cp -R packages/dev-e2e/app "$work"
cd "$work/app"
npm install --ignore-scripts --prefer-offline --save-optional ../op-shared-sequencer-*.tgz
export HARDHAT_DISABLE_TELEMETRY=true CI=true NO_COLOR=1 # outside of CI, Hardhat downloads a banner
npx --no -- hardhat test
# Hardhat would run these files in one process, where one file's plugins for chai reach the others.
for file in tools/test/*.ts; do npx --no -- hardhat --config tools/hardhat.config.ts test nodejs "$file"; done
npx --no -- vitest run --dir vitest --no-file-parallelism --testTimeout 300000 --hookTimeout 300000
npx --no -- tsc
