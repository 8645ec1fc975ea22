#!/usr/bin/env bash
# Prints how an operator's stores grow before and after pruning has begun, and how much it logs when idle.
#
#   disk.sh stores | log [seconds to settle] [seconds to measure]
set -euo pipefail

# Only sizes count, so the stores are in memory where that is possible: each write is synced.
stores() {
  local memory=/dev/shm
  [ -w $memory ] || memory=${TMPDIR:-/tmp}
  "${GO:-go}" test -exec "env TMPDIR=$memory" -run '^$' -bench Growth -benchtime 1x -timeout 60m \
    ./internal/consensus/blockstore ./op-shared-sequencer/{ledger,executor/history} ./op-node/mends |
    sed -E '/^(goos|goarch|pkg|cpu|PASS|ok|Benchmark)/d; s/^growth: //'
}

# The default time to measure is the interval at which routine lines are sampled.
log() {
  local settle=${1:-110} seconds=${2:-180} from
  work=$(mktemp -d)
  "${DEVNET:-bin/devnet}" up --datadir "$work/net" --operators 4 --separate --free-ports >"$work/out" &
  devnet=$!
  trap 'kill $devnet && wait $devnet; rm -rf "$work"' EXIT
  until sleep 1 && grep -q '^endpoints' "$work/out"; do kill -0 $devnet; done
  sleep "$settle"
  from=$(wc -l <"$work/net/operators/1/operator.log")
  sleep "$seconds"
  awk -v from="$from" -v seconds="$seconds" '
    NR > from { bytes[/service=op-node/ ? "op-node" : "both op-geths"] += length + 1 }
    END { for (who in bytes) printf "log of %s: %d bytes a second, %.1f GB a year\n", who, bytes[who] / seconds, bytes[who] / seconds * 365 * 86400 / 1e9 }
  ' "$work/net/operators/1/operator.log"
}

case ${1:-} in
stores | log) "$@" ;;
*) echo "disk.sh: expected stores or log" >&2 && exit 2 ;;
esac
