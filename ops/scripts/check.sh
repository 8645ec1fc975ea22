#!/usr/bin/env bash
# What to run before a commit: builds and vets all Go code, lints the packages with changes, and
# runs the quick tests. Go's cache has the results of what did not change.
#
#   check.sh [base]    changes since a commit (default: HEAD), and files that are not committed
set -euo pipefail
go=${GO:-go}
# They simulate, measure, or run a devnet: `make test` has them.
slow='/op-e2e/(system|devnet|genesis|bench|conductor|failover|messagecheck)$|/op-node/mends$|/rotation/cometbft$|/sim$'

step() { printf 'check: %3ds %s\n' "$SECONDS" "$1" >&2; }

step "building and vetting"
"$go" vet ./...

# Packages of the main module with changed files. The others are not in `go list`.
changed=$({ git diff --name-only --diff-filter=d "${1:-HEAD}"; git ls-files --others --exclude-standard; } |
  grep '\.go$' | xargs -r -n1 dirname | sort -u | sed 's|^|./|' || true)
mapfile -t changed < <(comm -12 <(printf '%s\n' "$changed") <("$go" list -f '{{.Dir}}' ./... | sed "s|^$PWD|.|" | sort))
if [ ${#changed[@]} -gt 0 ]; then
  step "linting ${changed[*]}"
  ops/scripts/lint.sh "${changed[@]}"
fi

step "quick tests"
mapfile -t quick < <("$go" list ./... | grep -vE "$slow")
"$go" test -short "${quick[@]}" | grep -v 'no test files' || exit 1
step "all is well"
