#!/usr/bin/env bash
# The browser test of the status page. Its npm packages are installed once for each lock file;
# the browser is the system's.
set -euo pipefail
kit=packages/statuspage-e2e
work=build/statuspage-e2e

browser=$(ops/scripts/chromium.sh statuspage) || exit 0

mkdir -p "$work"
cp "$kit"/package.json "$kit"/package-lock.json "$kit"/.npmrc "$kit"/statuspage.test.mjs "$work"
lock=$(sha256sum "$kit/package-lock.json" | cut -d' ' -f1)
if [ "$(cat "$work/installed" 2>/dev/null)" != "$lock" ]; then
  echo "statuspage: installing npm packages"
  (cd "$work" && npm ci --ignore-scripts --no-progress)
  echo "$lock" >"$work/installed"
fi

echo "statuspage: testing with $("$browser" --version 2>/dev/null || echo "$browser"), on a devnet of ${OPERATORS:-4} operators"
root=$PWD
cd "$work"
ROOT=$root CHROMIUM=$browser exec node --test --test-reporter=spec statuspage.test.mjs
