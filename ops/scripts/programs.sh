#!/usr/bin/env bash
# Builds programs that Go tests run, in build/programs. Go leaves one alone that is up to date.
#
#   programs.sh [name…]     default: all
set -euo pipefail
cd "$(dirname "$0")/../.."
out=$PWD/build/programs
mkdir -p "$out"

build() { ops/scripts/link.sh "$out/$name" "$1"; }

[ $# -gt 0 ] || set -- devnet op-node op-shared-sequencer op-batcher op-geth faulty-leader stock-op-geth stock-op-node \
  stock-op-challenger stock-cannon stock-op-proposer stock-op-dispute-mon stock-op-supernode stock-op-conductor
for name in "$@"; do
  # Go takes seconds to find that out, so one run of `make test` asks it once.
  [ "$(cat "$out/$name.run" 2>/dev/null)" != "${TEST_RUN:-none}" ] || continue
  case $name in
  devnet) build ./op-e2e/cmd/devnet ;;
  faulty-leader) build ./op-e2e/cmd/faulty-leader ;;
  op-node) build ./op-node/cmd ;;
  op-shared-sequencer) build ./op-shared-sequencer/cmd ;;
  op-geth) build github.com/ethereum/go-ethereum/cmd/geth ;;
  stock-* | op-batcher) # we have no batcher of our own
    ops/scripts/stock.sh "${name#stock-}"
    [ -L "$out/$name" ] || ln -sf "../stock/${name#stock-}" "$out/$name"
    ;;
  v*-op-node | v*-op-geth) # that of a release
    released=$(ops/scripts/release.sh "${name##*-}" "${name%-op-*}")
    ln -sf "$released/op-${name##*-}" "$out/$name"
    ;;
  *) echo "programs.sh: there is no program $name: add it to this script" >&2 && exit 2 ;;
  esac
  echo "${TEST_RUN:-}" >"$out/$name.run"
done
