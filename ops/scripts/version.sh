#!/usr/bin/env bash
# Prints the version of this tree, its commit, and the commit's time in Unix seconds:
#
#   v0.2.0                  the commit that has this tag
#   v0.2.1-dev+1a2b3c4d     a later one; with .dirty if files have changed since
#   v0.2.0-dev              neither git nor an archive that git has made
#
#   version.sh ldflags      what the linker tells all programs
#   version.sh debian       the version as Debian orders it: a later commit is newer
set -euo pipefail
cd "$(dirname "$0")/../.."
first=v0.2.0 # what the commits before the first tag lead to

# `git archive` fills this file in, so that an archive knows its commit.
read -r commit time described <ops/version || true
if [ "${commit:0:1}" = '$' ]; then
  commit='' time=0 described=''
  # A copy inside of another repository is none of its commits.
  if [ "$(git rev-parse --show-toplevel 2>/dev/null)" = "$(pwd -P)" ]; then
    read -r commit time < <(git log -1 --format='%H %ct')
    described=$(git describe --tags --match 'v[0-9]*' 2>/dev/null || true)
    git diff --quiet HEAD 2>/dev/null || dirty=.dirty
  fi
fi

# A tag alone, or <tag>-<commits since>-g<commit>.
if [[ $described =~ ^(.*)-[0-9]+-g[0-9a-f]+$ ]]; then
  tag=${BASH_REMATCH[1]} released=
else
  tag=$described released=$described
fi
if [ -n "$released" ] && [ -z "${dirty:-}" ]; then
  version=$tag
else
  case $tag in
  '') next=$first-dev ;;
  *-*) next=$tag.dev ;; # v0.3.0-rc.1.dev comes after v0.3.0-rc.1
  *) next=${tag%.*}.$((${tag##*.} + 1))-dev ;;
  esac
  version=$next${commit:++${commit:0:8}}${dirty:-}
fi

case ${1:-} in
'') echo "$version ${commit:-unknown} $time" ;;
ldflags)
  ours=github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version
  geth=github.com/ethereum/go-ethereum
  upstream=$(sed -n 's|.*ethereum-optimism/op-geth \(v[0-9.]*\).*|\1|p' op-geth-patches/go.mod | head -1)
  echo "-X $ours.version=$version -X $ours.commit=$commit" \
    "-X $geth/version.gitTag=$upstream -X $geth/internal/version.gitCommit=$commit -X $geth/internal/version.sequencer=${version#v}"
  ;;
debian)
  version=${version#v}
  # ~ comes before the release, and the time orders the commits.
  version=${version/-/\~}
  echo "${version/dev/dev$(date -u -d "@$time" +%Y%m%d%H%M%S)}"
  ;;
*)
  echo "version.sh: $1: expected nothing, ldflags or debian" >&2
  exit 2
  ;;
esac
