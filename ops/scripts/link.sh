#!/usr/bin/env bash
# Builds a program as it is released: without symbols, and with the version of this tree.
#
#   link.sh <output> [flags of go build…] <package>
#
# Go's cache keeps no programs, but Go leaves one alone that is what it would make. So a run of `make test` begins with
# the copy that its tests have (programs.sh).
set -euo pipefail
out=$1 tested=build/programs/${1##*/}
if [ -n "${TEST_RUN:-}" ] && [ ! -e "$out" ] && [ -e "$tested" ]; then
  install -D "$tested" "$out"
fi
version=$(ops/scripts/version.sh ldflags)
exec "${GO:-go}" build -ldflags "-s -w $version" -o "$out" "${@:2}"
