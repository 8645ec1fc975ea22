#!/usr/bin/env bash
# The compiler for forge, with its answers kept in the folder SOLC_CACHE: the guides compile the same sources many times.
set -euo pipefail
input= question=$*
if [[ $question == *--standard-json* ]]; then # the input has all sources, and the other flags only name the guide's folder
  input=$(cat)
  question=$input
fi
answer=$SOLC_CACHE/$(git hash-object --stdin <<<"$question")
if [ ! -f "$answer" ]; then
  mkdir -p "$SOLC_CACHE"
  "$(dirname "$0")/../../packages/gateway-e2e/solc.sh" "$@" <<<"$input" >"$answer.$$"
  mv "$answer.$$" "$answer"
fi
cat "$answer"
