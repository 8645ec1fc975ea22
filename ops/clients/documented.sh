#!/usr/bin/env bash
# Runs each release's documented examples that send something on today's devnet, with that release's SDK or Go client and with
# today's, and checks who has paid what. Needs bin/devnet.
#
#   documented.sh [pattern]   only the tests whose names match, such as 'auction, with .*v0.1.3 packages/sdk'
set -euo pipefail
cd "$(dirname "$0")/../.."
. ops/install/goenv.sh
root=$PWD work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ops/scripts/sdk.sh build:test
ops/scripts/npm.sh packages/gateway-e2e
ops/scripts/programs.sh op-shared-sequencer

# unpack <name> reads the archive of a tree, and installs that tree's SDK in its node_modules.
unpack() (
  tree=$work/trees/$1 installed=$work/trees/$1/node_modules/@op-shared-sequencer/sdk
  mkdir -p "$installed" "$tree/build"
  tar -x -C "$tree"
  ln -s "$root"/packages/sdk/node_modules/{viem,@noble} "$tree/node_modules/"
  # Its Go client takes today's libraries, which are compiled already.
  ln -s "$root/build/upstream" "$tree/build/"
  cp go.{mod,sum,work,work.sum} "$tree/"
  cd "$tree/packages/sdk"
  ln -s "$root/packages/sdk/node_modules" .
  node_modules/.bin/tsc -p tsconfig.json --noCheck
  mkdir contracts
  [ ! -f scripts/solidity.js ] || node scripts/solidity.js contracts
  cp -r package.json dist contracts "$installed/"
)

git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | unpack today
while read -r release commit <&3; do
  if git cat-file -e "$commit" 2>/dev/null; then
    git archive "$commit" | unpack "$release"
  else
    echo "SKIPPED: the release $release is not in this clone: git fetch --unshallow"
  fi
done 3<ops/releases
node --test-reporter=spec packages/sdk/dist-test/documented/main.js "$work/trees" "$@"
