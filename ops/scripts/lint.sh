#!/usr/bin/env bash
# Checks all Go code with golangci-lint in a fixed version, which is kept in bin/.
#
#   lint.sh [package…]    with packages: only those
set -euo pipefail
version=v2.12.2
tool=$PWD/bin/golangci-lint-$version
# conda-forge's build saves minutes of compiling.
if [ ! -x "$tool" ] && command -v micromamba >/dev/null && micromamba create -qy -p "$PWD/build/lint" -c conda-forge "golangci-lint==${version#v}"; then
  mkdir -p bin
  cp build/lint/bin/golangci-lint "$tool"
fi
if [ ! -x "$tool" ]; then
  echo "lint: building golangci-lint $version" >&2
  GOWORK=off GOBIN="$PWD/bin" go install -ldflags=-w "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
  mv bin/golangci-lint "$tool"
fi
unformatted=$(gofmt -l $(git ls-files '*.go'))
if [ -n "$unformatted" ]; then
  printf 'lint: not gofmt-ed:\n%s\n' "$unformatted" >&2
  exit 1
fi
go run ./ops/internal/plain $(git ls-files '*.go')
if [ $# -gt 0 ]; then
  exec "$tool" run "$@"
fi
"$tool" run ./...
for module in $(git ls-files '*/go.mod' ':!*patches/go.mod' ':!*/testdata/*'); do
  (cd "$(dirname "$module")" && GOWORK=off "$tool" run)
done

# Our files in upstream's packages: golangci-lint would find hundreds of things beside them.
packages() { git -C "$1" ls-files '*.go' | xargs -n1 dirname | sort -u | sed "s|^|$2/|"; }
forge=github.com/ethereum-optimism/optimism/op-deployer/pkg/deployer/forge
go run ./ops/vet $(packages op-geth-patches github.com/ethereum/go-ethereum) $(packages op-node/patches github.com/ethereum-optimism/optimism | grep -vx $forge)
go run ./ops/vet -scannererr=false $forge # upstream's anvil.go has such a scanner
go run ./ops/vet -test=false $(packages cometbft-patches github.com/cometbft/cometbft) # the tests there are all upstream's
