#!/usr/bin/env bash
# Runs every fuzz target of our packages for the given time each, or with so many inputs: 300x.
#
#   fuzz.sh <time> [unguided]
#
# Coverage guides the fuzzer, and for that all dependencies are compiled again. A few inputs gain nothing from it.
set -euo pipefail
time=${1:-10s}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
dirs=$(grep -rlE '^func Fuzz[A-Z]' --include='*_test.go' --exclude-dir={build,node_modules,testdata,'*patches'} . | xargs dirname | sort -u)
# shellcheck disable=SC2086 # one word each
[ "${2:-}" != unguided ] || go test -c -vet=off '-ldflags=-s -w' -o "$work/" $dirs
for dir in $dirs; do
  run=(go test)
  [ "${2:-}" != unguided ] || run=("$work/${dir##*/}.test" -test.fuzzcachedir "$work/cache" -test.parallel 1)
  grep -hoE '^func Fuzz[A-Za-z0-9]+' "$dir"/*_test.go | while read -r _ target; do
    echo "fuzz: $dir $target"
    # Minimising an input takes longer than a short run has.
    (cd "$dir" && "${run[@]}" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$time" -test.fuzzminimizetime 1x)
  done
done
