#!/usr/bin/env bash
# Builds an earlier version for tests in build/releases, once, and prints the path of the result.
#
#   release.sh tree [commit]     its sources, with its build/upstream
#   release.sh devnet [commit]   its bin/devnet
#   release.sh deb [commit]      its Debian package; needs the result of make contracts
#
# The default is PREVIOUS, else the last line of ops/releases. Exit code 3 means that this clone lacks a released commit.
set -euo pipefail
cd "$(dirname "$0")/../.."
name=${2:-${PREVIOUS:-$(tail -n 1 ops/releases)}}
if ! commit=$(git rev-parse --verify --quiet "$name^{commit}"); then
  grep -qxF "$name" ops/releases || { echo "release.sh: $name is no commit of this repository" >&2; exit 1; }
  echo "SKIPPED: the release $name is not in this clone: git fetch --unshallow" >&2
  exit 3
fi
tree=$PWD/build/releases/$commit
if [ ! -d "$tree" ]; then
  mkdir -p build/releases
  new=$(mktemp -d "$tree.XXXXXX")
  trap 'rm -rf "$new"' EXIT
  git archive "$commit" | tar -x -C "$new"
  install -D ops/install/goenv.sh "$new/ops/install/goenv.sh" # the same flags, to share Go's cache
  echo "GOFLAGS+=\" $(ops/scripts/unoptimized.sh "$(GOWORK=off "${GO:-go}" list -m)" github.com/ethereum-optimism/optimism)\"" >>"$new/ops/install/goenv.sh"
  sed -i.orig 's/"-tags=carried /"-tags=carried,netgo,osusergo /' "$new/op-e2e/genesis/carry/main.go" # or it drops goenv.sh's tags
  # Its op-geth takes the libraries of its op-node, which are compiled already. Its package is unpacked once.
  sed -i.orig -E -e 's|^  \(cd build/upstream/op-geth && GOWORK=off (.*) \./cmd/geth\)$|  \1 github.com/ethereum/go-ethereum/cmd/geth|' \
    -e 's/-Zzstd -z9/-Zzstd -z1/' "$new/ops/install/dist.sh"
  cat go.work.sum >>"$new/go.work.sum"
  make -s -C "$new" upstream >&2
  [ -d "$tree" ] || mv "$new" "$tree" # unless another stage was quicker
fi

case ${1:-} in
tree) echo "$tree" ;;
devnet)
  [ -x "$tree/bin/devnet" ] || (cd "$tree" && . ops/install/goenv.sh && make -s bin/devnet >&2)
  echo "$tree/bin/devnet"
  ;;
deb)
  if [ ! -s "$tree/build/dist/SHA256SUMS" ]; then
    cp -rL build/contracts "$tree/build/"
    (cd "$tree" && FORMATS=deb ops/install/dist.sh "$(dpkg --print-architecture)" >&2)
  fi
  ls "$tree"/build/dist/*.deb
  ;;
*) echo "release.sh: expected tree, devnet or deb" >&2 && exit 2 ;;
esac
