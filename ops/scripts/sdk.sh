#!/usr/bin/env bash
# Runs a script of the TypeScript SDK, by default all its tests. `sdk.sh install` only installs its npm packages.
set -euo pipefail
ops/scripts/npm.sh packages/sdk
case ${1:-test} in
install) exit ;;
test | test:devnet) ops/scripts/npm.sh packages/gateway-e2e ;; # the tools and contracts that its tests use
esac
cd packages/sdk
npm run "${1:-test}"
