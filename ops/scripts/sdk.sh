#!/usr/bin/env bash
# Runs a script of the TypeScript SDK, by default all its tests. Its npm packages are installed once for each lockfile;
# `sdk.sh install` does only that.
set -euo pipefail
cd packages/sdk
lock=$(cat package.json package-lock.json .npmrc | git hash-object --stdin)
if [ "$(cat node_modules/.lock 2>/dev/null)" != "$lock" ]; then
  npm ci --ignore-scripts
  echo "$lock" >node_modules/.lock
fi
[ "${1:-}" = install ] || npm run "${1:-test}"
