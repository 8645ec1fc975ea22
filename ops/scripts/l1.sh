#!/usr/bin/env bash
# Runs our L1 contracts at Amsterdam's prices. Under Node 20 npm leaves out the EVM's optional binaries, so the package names one.
set -euo pipefail
[ "$(uname -sm)" = "Linux x86_64" ] || { echo "SKIPPED: the tests at Amsterdam's prices need Linux on x86-64" && exit; }
ops/scripts/npm.sh packages/l1-e2e
exec node --test --test-reporter=spec --test-concurrency=1 packages/l1-e2e/*.test.mjs
