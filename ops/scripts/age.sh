#!/usr/bin/env bash
# Prints tables about old nodes. docs/hardware.md has the rows for full stores.
#
#   age.sh <number of chains>…
set -euo pipefail
cd "$(dirname "$0")/../.."
chains=$(tr ' ' , <<<"$*")
run() { go test -count 1 -timeout 0 -vet=off -v "$@" | grep --line-buffered -vE '^(=== RUN|--- PASS|PASS|ok|Benchmark|goos|goarch|pkg|cpu)'; }

run -run 'TestAgeReport$' ./op-shared-sequencer/sequencer -args -aged-chains "$chains"
printf '\n| store | on disk | start to first write | live heap |\n|---|---|---|---|\n'
run -run '^$' -bench 'BenchmarkAge$' -benchtime 1x ./internal/consensus/blockstore
run -run '^$' -bench 'BenchmarkAge$' -benchtime 1x ./op-node/mends -args -aged-chains "$chains"
