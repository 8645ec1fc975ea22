#!/usr/bin/env bash
# Tests the alerts with promtool: that in PATH, or what tools.sh has unpacked to bin/.
set -euo pipefail
PATH=$PATH:$PWD/bin
if ! command -v promtool >/dev/null; then
  echo "SKIPPED: there is no promtool (Debian: apt-get install prometheus)"
  exit 0
fi
promtool check config ops/prometheus/prometheus.yaml
promtool test rules ops/prometheus/alerts_test.yaml
