#!/usr/bin/env bash
# Fails if the Go API is incompatible with that of a release in ops/releases, or has new names without a reason in ops/apidiff/added.txt.
set -euo pipefail
commits=()
while read -r name commit; do
  if git cat-file -e "$commit" 2>/dev/null; then
    commits+=("$commit")
  else
    echo "SKIPPED: the release $name is not in this clone: git fetch --unshallow" >&2
  fi
done <ops/releases
[ ${#commits[@]} -eq 0 ] || "${GO:-go}" run ./ops/apidiff "${commits[@]}"
