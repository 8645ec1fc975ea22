#!/usr/bin/env bash
# Tests an app that wraps an existing token, with the SDK in its node_modules.
#
#   tokens.sh unit [flags of forge test]   the wrapper, in forge
#   tokens.sh forks                        the manual's swap between two forks; it needs bin/devnet and bin/sharedseq-dev
set -euo pipefail
[[ ${1:-} =~ ^(unit|forks)$ ]] || { echo "tokens.sh: expected unit or forks" >&2 && exit 2; }
ops/scripts/npm.sh packages/tokens-e2e
cd packages/tokens-e2e
foundry=$(node -p '`${process.platform}-${process.arch.replace("x64", "amd64")}`')
PATH=$PWD/node_modules/@foundry-rs/forge-$foundry/bin:$PWD/node_modules/@foundry-rs/anvil-$foundry/bin:$PWD/node_modules/.bin:$PATH

# It builds in a copy: the checkout's dist can have stale files, and other tests can be using it.
sdk=$PWD/node_modules/@op-shared-sequencer/sdk
rm -rf "$sdk"
mkdir -p "$sdk"
cp -R ../sdk/{src,package.json,tsconfig*.json} "$sdk"
(cd ../sdk && node scripts/solidity.js "$sdk/contracts")
[ "$1" = forks ] || exec forge test "${@:2}"

tsc -p "$sdk/tsconfig.node.json"
forge build --skip test
exec node --test --test-reporter=spec --test-timeout=900000 origins.test.mjs
