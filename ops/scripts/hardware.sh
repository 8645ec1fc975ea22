#!/usr/bin/env bash
# Measures what one of four operators needs for two chains: processor, memory, and how its data grows. On Linux.
#
#   hardware.sh <transfers a second on each chain> [seconds]
set -euo pipefail
load=${1:?hardware.sh: expected transfers a second} seconds=${2:-240} bin=${BIN:-bin}
work=$(mktemp -d) devnet=
trap '[ -z "$devnet" ] || stop || true; rm -rf "$work"' EXIT
operator=$work/net/operators/1

start() {
  "$bin/devnet" up --archive=false --datadir "$work/net" --operators 4 --separate --engines process --op-geth "$bin/op-geth" --free-ports --load "$load" >"$work/out" &
  devnet=$!
  until sleep 1 && grep -q '^endpoints' "$work/out"; do kill -0 $devnet; done
}
stop() { kill $devnet && wait $devnet && devnet=; }
# kib <directory>: without the room that databases reserve
kib() { cp -r --sparse=always "$1" "$work/copy" && du -sk "$work/copy" | cut -f1 && rm -r "$work/copy"; }
sizes() {
  "$bin/op-shared-sequencer" audit --json --data-dir "$operator/sequencer" | sed -nE 's/^  "(slots|transactions)": ([0-9]+),/\1 \2/p'
  for part in sequencer/{ledger,consensus,messages} node; do echo "$part $(kib "$operator/$part")"; done
  find "$operator" -name chaindata | sort | while read -r db; do
    "$bin/op-geth" --datadir "$db/../.." db compact >/dev/null 2>&1
    echo "op-geth $(kib "$db")"
  done
}
ticks() { for pid in $pids; do awk '{ print $14 + $15 }' "/proc/$pid/stat"; done; }

# op-geth writes no state for its first 128 blocks.
start && sleep 130 && stop
sizes >"$work/before"
start && sleep 20
node=$(pgrep -P $devnet -f -- '--index[= ]1')
pids="$node $(pgrep -P "$node")"
ticks >"$work/ticks"
sleep "$seconds"
paste "$work/ticks" <(ticks) <(for pid in $pids; do grep VmHWM "/proc/$pid/status"; done) |
  awk -v all=$((seconds * $(getconf CLK_TCK))) '{ printf "%-20s %.3f cores, at most %d MB\n", NR == 1 ? "op-node" : "op-geth", ($2 - $1) / all, $4 * 1024 / 1e6 }'
stop
sizes | paste "$work/before" - | awk '
  $1 == "slots" { slots = $4 - $2; next }
  $1 == "transactions" { printf "%d slots, with %.1f transactions each\n", slots, ($4 - $2) / slots; next }
  { printf "%-20s %.2f GB a day\n", $1, ($4 - $2) * 1024 / slots * 86400 / 1e9 }'
