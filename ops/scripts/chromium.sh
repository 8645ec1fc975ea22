#!/usr/bin/env bash
# Prints the path of the system's Chromium, or says that the named test is skipped.
if [ -n "${CHROMIUM:-}" ]; then echo "$CHROMIUM"; exit; fi
for name in chromium chromium-browser google-chrome google-chrome-stable; do
  if command -v "$name"; then exit; fi
done
echo "$1: SKIPPED: there is no Chromium. Install it (Debian: apt-get install chromium), or set CHROMIUM to its path." >&2
exit 1
