#!/usr/bin/env bash
# An unmodified bundler, quoter, frontend library and indexer use another rollup through the gateway of one devnet.
set -euo pipefail
ops/scripts/npm.sh packages/apps-e2e
CHROMIUM=$(ops/scripts/chromium.sh apps) || CHROMIUM=
go build -o packages/apps-e2e/dist/ ./client/cmd/sharedseq
cd packages/apps-e2e
# It uses the SDK and helpers of its tests, which are in TypeScript.
node_modules/.bin/esbuild apps.test.mjs --bundle --log-level=warning --outdir=dist --platform=node --format=esm --packages=external
CHROMIUM=$CHROMIUM exec node --test --test-reporter=spec --test-timeout=900000 "$@" dist/apps.test.js
