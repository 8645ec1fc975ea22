#!/usr/bin/env bash
# Unmodified wallets, tools and contracts call another rollup through the gateway of a devnet.
set -euo pipefail
ops/scripts/npm.sh packages/gateway-e2e
CHROMIUM=$(ops/scripts/chromium.sh gateway) || CHROMIUM=
cd packages/gateway-e2e
# This compiler reads no files itself, and forge gives it only those within the project.
rm -rf dist/contracts && mkdir -p dist && cp -r ../contracts/src/sync dist/contracts
# They use helpers of the SDK's tests, which are in TypeScript.
bundle() { NODE_PATH=node_modules node_modules/.bin/esbuild --bundle --log-level=warning --outdir=dist "$@"; }
bundle page.mjs
bundle ./*.test.mjs --platform=node --format=esm --packages=external
CHROMIUM=$CHROMIUM exec node --test --test-reporter=spec --test-timeout=900000 --test-concurrency=1 "$@" dist/*.test.js
