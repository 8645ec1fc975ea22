#!/usr/bin/env bash
# Runs the SDK tests of each earlier release, as they were, against today's SDK and devnet. Only those in testdata/outdated.txt may fail.
#
#   released.sh [release]
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD work=$(mktemp -d) failed=
trap 'rm -rf "$work"' EXIT
ops/scripts/sdk.sh build
ops/scripts/npm.sh packages/gateway-e2e

while read -r release commit <&3; do
  [ "${1:-$release}" = "$release" ] || continue
  if ! git -C "$root" cat-file -e "$commit" 2>/dev/null; then
    echo "SKIPPED: the release $release is not in this clone: git fetch --unshallow"
    continue
  fi
  git -C "$root" archive --prefix "$release/" "$commit" | tar -x -C "$work"
  cd "$work/$release"
  mkdir -p packages/gateway-e2e
  for made in bin build packages/{sdk,gateway-e2e}/node_modules; do ln -s "$root/$made" "$made"; done
  cd packages/sdk
  rm -rf src test/{spec,package}.unit.ts # these two test the release's own files
  cp -r "$root"/packages/sdk/{src,dist,contracts,package.json} .
  node_modules/.bin/tsc -p test/tsconfig.json >log || true
  node --test --test-reporter=spec dist-test/*.{unit,devnet}.js >>log || true
  broken=$(sed -En "s/^.*error (TS.*)/$release \1/p; /^✖ failing tests/,\$s/^✖ (.*) \([0-9.]+ms\)$/$release \1/p" log |
    grep -vxFf <(sed "s/^${release%.*}\.x /$release /" "$root/ops/clients/testdata/outdated.txt") || true)
  if [ -z "$broken" ] && passed=$(grep '^ℹ pass [1-9]' log) && grep -q '^ℹ cancelled 0' log; then
    echo "$release: ${passed##* } tests pass after $SECONDS s"
  else
    cat log && echo "FAILED: ${broken:-$release}" && failed=1
  fi
done 3<ops/releases
[ -z "$failed" ]
