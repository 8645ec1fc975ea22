#!/usr/bin/env bash
# Runs a command, and says what it is doing whenever it has been silent for a while.
# The packages that `go build -v` names are counted instead of shown.
#
#   progress.sh <what it does> <command…>
set -euo pipefail
what=$1 tick=$'\a'
shift

run() {
  while sleep 1 >/dev/null 2>&1 3>&-; do echo "$tick"; done &
  trap 'kill $!' EXIT
  "$@" 2>&1 >&3 3>&-
}

report() {
  local line packages='' due=3
  while IFS= read -r line || [ -n "$line" ]; do
    if [[ $line =~ ^[a-z][A-Za-z0-9_./-]*$ ]]; then
      packages=$((packages + 1))
    elif [ "$line" != "$tick" ]; then
      printf '%s\n' "${line%"$tick"}"
      due=$((SECONDS + 20))
    elif [ $SECONDS -ge $due ]; then
      echo "$what (${SECONDS}s${packages:+, packages so far: $packages})"
      due=$((SECONDS + 15))
    fi
  done
}

{ run "$@" | report >&2; } 3>&1
