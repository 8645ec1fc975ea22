#!/usr/bin/env bash
# Installs the npm packages of a directory, once for each lockfile.
set -euo pipefail
cd "$1"
lock=$(cat package.json package-lock.json .npmrc | git hash-object --stdin)
if [ "$(cat node_modules/.lock 2>/dev/null)" != "$lock" ]; then
  npm ci --ignore-scripts
  echo "$lock" >node_modules/.lock
fi
