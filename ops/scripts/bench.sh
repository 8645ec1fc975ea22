#!/usr/bin/env bash
# Measures to build/reports/bench.json, and prints its tables. op-e2e/bench/README.md explains the environment: QUICK, ROUNDS,
# ONLY, ROWS, RETH, RETH_BUILD, PREVIOUS and PROFILE.
set -euo pipefail
go=${GO:-go}
reports=$PWD/build/reports

# All programs are compiled as a release is.
. ops/install/goenv.sh
quick=() flags=() heights=25 most=10
[ -z "${QUICK:-}" ] || { quick=(-quick) flags=(--quick) heights=6 most=4; }
[ -z "${ROUNDS:-}" ] || flags+=(--rounds "$ROUNDS")
[ -z "${ROWS:-}" ] || flags+=(--rows "$ROWS")
[ -z "${RETH:-}" ] || flags+=(--op-reth "$RETH" --op-reth-build "${RETH_BUILD:-}")
[ -z "${PROFILE:-}" ] || flags+=(--profiles "$reports/profiles")
if [ -n "${PREVIOUS:-}" ]; then
  programs=$(ops/scripts/release.sh programs "$PREVIOUS")
  name=$(awk -v commit="$PREVIOUS" 'index(commit, $2) == 1 { print $1 }' ops/releases)
  flags+=(--previous "${name:-$PREVIOUS}=$programs")
fi
make -s stock bin/op-node bin/op-geth bin/devnet

parts=$reports/bench.parts
rm -rf "$parts" "$reports/bench.log"
mkdir -p "$parts"
[ ! -e "$reports/bench.json" ] || mv "$reports/bench.json" "$reports/bench.old.json"
only=${ONLY:-all}

# measure <scenario> <file> runs one that Go's tests have.
measure() {
  local test=("$go" test -vet=off -count 1 -timeout 5m)
  case $1 in
  follower) "${test[@]}" -run TestFollowerReport ./op-e2e/bench -args -report "$2" "${quick[@]}" ;;
  operators) "${test[@]}" -run TestOperatorsReport ./op-shared-sequencer/rotation/cometbft -args -report "$2" -heights $heights -most $most ;;
  gas)
    "${test[@]}" -run '^$' -bench BenchmarkExchange -benchtime 1x -cpu 1 ./internal/remote/synccall | awk -v file="$2" '
      { print }
      $NF == "gas" { sub(".*/", "", $1); all = all comma "\"" $1 "\":" $(NF - 1); comma = "," }
      END { print "{\"gas\":{" all "}}" >file; exit all == "" }'
    ;;
  esac
}

for part in gas follower operators; do
  [ "$only" = all ] || [[ ",$only," == *",$part,"* ]] || continue
  echo "$part"
  measure "$part" "$parts/$part.json" || echo "{\"failed\":{\"$part\":\"go test has failed\"}}" >"$parts/$part.json"
done

# The other scenarios, on devnets.
devnet=$(tr , '\n' <<<"$only" | grep -vx -e all -e gas -e follower -e operators | paste -sd, || true)
files=$(find "$parts" -name '*.json' | sort | paste -sd,)
[ "$only" = all ] || [ -n "$devnet" ] || devnet=none
status=0
bin/devnet bench "${flags[@]}" --only "$devnet" --merge "$files" --report "$reports/bench.json" --log.file "$reports/bench.log" || status=$?
[ ! -e "$reports/bench.json" ] || "$go" run ./op-e2e/bench/page
exit "$status"
