#!/usr/bin/env bash
# Installs the npm packages of a directory, once for each lockfile.
set -euo pipefail
cd "$1"
# Two stages may need the same packages.
if command -v flock >/dev/null; then exec 9<package-lock.json && flock 9; fi
lock=$(cat package.json package-lock.json .npmrc | git hash-object --stdin)
if [ "$(cat node_modules/.lock 2>/dev/null)" != "$lock" ]; then
  npm ci --ignore-scripts
  echo "$lock" >node_modules/.lock
fi
