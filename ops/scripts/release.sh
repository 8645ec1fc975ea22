#!/usr/bin/env bash
# Builds an earlier version for tests in build/releases, once, and prints the path of the result.
#
#   release.sh commit [version]   only prints its commit
#   release.sh tree [version]     its sources, with its build/upstream
#   release.sh devnet [version]   its bin/devnet
#   release.sh programs [version] a directory with its op-node, op-geth and devnet, for benchmarks
#   release.sh node [version]     the same, with only op-node
#   release.sh geth [version]     the same, with only op-geth
#   release.sh contracts [version] its build/contracts: its programs cannot deploy those of another version
#   release.sh deb [version]      its Debian package
#
# A version is a name in ops/releases, or any commit. The default is PREVIOUS, else the last release.
# Exit code 3 means that this clone lacks a released commit.
set -euo pipefail
cd "$(dirname "$0")/../.."
name=${2:-${PREVIOUS:-$(tail -n 1 ops/releases | cut -d' ' -f1)}}
released=$(awk -v name="$name" '$1 == name || $2 == name { print $2 }' ops/releases)
if ! commit=$(git rev-parse --verify --quiet "${released:-$name}^{commit}"); then
  if [ -z "$released" ]; then
    echo "release.sh: $name: expected a commit, or one of the releases $(cut -d' ' -f1 ops/releases | xargs)" >&2
    exit 1
  fi
  echo "SKIPPED: the release $name is not in this clone: git fetch --unshallow" >&2
  exit 3
fi
[ "${1:-}" != commit ] || { echo "$commit" && exit; }
tree=$PWD/build/releases/$commit
if [ ! -d "$tree" ]; then
  mkdir -p build/releases
  new=$(mktemp -d "$tree.XXXXXX")
  trap 'rm -rf "$new"' EXIT
  git archive "$commit" | tar -x -C "$new"
  install -D ops/install/goenv.sh "$new/ops/install/goenv.sh" # the same flags, to share Go's cache
  sed -i.orig 's/"-tags=carried /"-tags=carried,netgo,osusergo /' "$new/op-e2e/genesis/carry/main.go" # or it drops goenv.sh's tags
  # Its op-geth takes the libraries of its op-node, which are compiled already. Its package is unpacked once.
  sed -i.orig -E -e 's|^  \(cd build/upstream/op-geth && GOWORK=off (.*) \./cmd/geth\)$|  \1 github.com/ethereum/go-ethereum/cmd/geth|' \
    -e 's/-Zzstd -z9/-Zzstd -z1/' "$new/ops/install/dist.sh"
  cat go.work.sum >>"$new/go.work.sum"
  make -s -C "$new" upstream >&2
  [ -d "$tree" ] || mv "$new" "$tree" # unless another stage was quicker
fi

contracts() { (cd "$tree" && . ops/install/goenv.sh && make -s contracts >&2); }

case ${1:-} in
tree) echo "$tree" ;;
devnet)
  [ -x "$tree/bin/devnet" ] || (cd "$tree" && . ops/install/goenv.sh && make -s bin/devnet >&2)
  echo "$tree/bin/devnet"
  ;;
programs | node | geth)
  . ops/install/goenv.sh
  build() { [ -x "$tree/programs/$1" ] || "${GO:-go}" -C "$tree" build -ldflags=-w -o "programs/$1" "$2"; }
  [ "$1" = geth ] || build op-node ./op-node/cmd
  [ "$1" = node ] || build op-geth github.com/ethereum/go-ethereum/cmd/geth
  [ "$1" != programs ] || build devnet ./op-e2e/cmd/devnet
  echo "$tree/programs"
  ;;
contracts)
  contracts
  echo "$tree/build/contracts"
  ;;
deb)
  if [ ! -s "$tree/build/dist/SHA256SUMS" ]; then
    contracts
    (cd "$tree" && FORMATS=deb ops/install/dist.sh "$(dpkg --print-architecture)" >&2)
  fi
  ls "$tree"/build/dist/*.deb
  ;;
*) echo "release.sh: expected commit, tree, devnet, programs, node, geth, contracts or deb" >&2 && exit 2 ;;
esac
