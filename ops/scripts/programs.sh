#!/usr/bin/env bash
# Builds programs that Go tests run, in build/programs. Go leaves one alone that is up to date.
#
#   programs.sh [name…]     default: all
set -euo pipefail
cd "$(dirname "$0")/../.."
go=${GO:-go} out=$PWD/build/programs
mkdir -p "$out"

build() { "$go" build -ldflags=-w -o "$out/$name" "$1"; }
# op-geth has its own versions of its dependencies. Built as it is released, it shares them with packages and images.
geth() (. ops/install/goenv.sh && cd "$1" && GOWORK=off build ./cmd/geth)

[ $# -gt 0 ] || set -- devnet op-node op-batcher op-geth stock-op-geth stock-op-node
for name in "$@"; do
  case $name in
  devnet) build ./op-e2e/cmd/devnet ;;
  op-node) build ./op-node/cmd ;;
  op-batcher) build github.com/ethereum-optimism/optimism/op-batcher/cmd ;;
  op-geth) geth build/upstream/op-geth ;;
  stock-op-geth)
    GOWORK=off "$go" run ./ops/upstream verifier "$PWD/build/stock/op-geth-tree"
    geth build/stock/op-geth-tree
    ;;
  stock-op-node)
    ops/scripts/stock.sh op-node
    [ -L "$out/$name" ] || ln -s ../stock/op-node "$out/$name"
    ;;
  *) echo "programs.sh: there is no program $name: add it to this script" >&2 && exit 2 ;;
  esac
done
