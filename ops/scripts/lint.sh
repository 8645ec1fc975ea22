#!/usr/bin/env bash
# Checks all code of the repository: Go with golangci-lint in a fixed version, built with this
# machine's Go and kept in bin/, and the types of the TypeScript SDK.
#
#   lint.sh [package…]    with packages: only their Go code
set -euo pipefail
version=v2.15.0
tool=$PWD/bin/golangci-lint-$version
if [ ! -x "$tool" ]; then
  echo "lint: building golangci-lint $version" >&2
  GOWORK=off GOBIN="$PWD/bin" go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
  mv bin/golangci-lint "$tool"
fi
unformatted=$(gofmt -l $(git ls-files '*.go'))
if [ -n "$unformatted" ]; then
  printf 'lint: not gofmt-ed:\n%s\n' "$unformatted" >&2
  exit 1
fi
if [ $# -gt 0 ]; then
  exec "$tool" run "$@"
fi
"$tool" run ./client/... ./op-node/... ./op-shared-sequencer/... ./op-e2e/... ./ops/... ./packages/...
for module in op-e2e/bench/page op-e2e/flashblocks; do
  (cd "$module" && GOWORK=off "$tool" run)
done

# Our files in upstream's packages: golangci-lint would find hundreds of things beside them.
packages() { git -C "$1" ls-files '*.go' | xargs -n1 dirname | sort -u | sed "s|^|$2/|"; }
(cd build/upstream/op-geth && GOWORK=off go vet $(packages ../../../op-geth-patches .))
go vet $(packages op-node/patches github.com/ethereum-optimism/optimism) $(packages cometbft-patches github.com/cometbft/cometbft)

ops/scripts/sdk.sh build:test
