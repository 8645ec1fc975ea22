#!/usr/bin/env bash
# Makes npm tarballs: the SDK, sharedseq-dev for each platform, and the launcher that chooses among those.
#
#   npm.sh <built contracts> <output directory> [linux/amd64] [darwin/arm64] …     default: this machine's platform
set -euo pipefail
[ $# -ge 2 ] || { echo "npm.sh: expected the directory of the contracts, and one for the tarballs" >&2; exit 2; }
go=${GO:-go} program=./internal/dev/cmd/sharedseq-dev
contracts=$1
mkdir -p "$2"
out=$(cd "$2" && pwd)
shift 2
unset GOOS GOARCH
[ $# -gt 0 ] || set -- "$("$go" env GOOS)/$("$go" env GOARCH)"
for platform in "$@"; do
  [[ $platform =~ ^(linux|darwin)/(amd64|arm64)$ ]] || { echo "npm.sh: $platform: expected linux or darwin, a slash, and amd64 or arm64" >&2; exit 2; }
done
read -r version _ <<<"$(ops/scripts/version.sh)"
version=${version#v}
version=${version/+/.g} # npm ignores what follows a plus, and would take two commits for one version
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022

# npm gives all files one time and owner, so the same files make the same bytes.
pack() (
  cd "$1"
  chmod -R u+rw,go=rX .
  npm pack --loglevel warn --ignore-scripts --pack-destination "$out" >&2
)

# pack_program <GOOS> <GOARCH> also lists its package in the launcher's.
pack_program() (
  export GOOS=$1 GOARCH=$2
  . ops/install/goenv.sh
  cpu=${GOARCH/amd64/x64}
  name=@op-shared-sequencer/dev-$GOOS-$cpu
  tree=$work/$GOOS-$cpu
  echo "npm: sharedseq-dev $version for $GOOS/$GOARCH" >&2
  ops/install/licences.sh "$tree/licences" $program
  ops/scripts/link.sh "$tree/sharedseq-dev" "$genesis" $program
  cat >"$tree/package.json" <<END
{
  "name": "$name",
  "version": "$version",
  "description": "The program of @op-shared-sequencer/dev for $GOOS on $cpu",
  "license": "SEE LICENSE IN licences/copyright",
  "os": ["$GOOS"],
  "cpu": ["$cpu"],
  "preferUnplugged": true
}
END
  pack "$tree"
  npm --prefix "$work/launcher" pkg set "optionalDependencies.$name=$version"
)

# It builds in a copy: the checkout's dist can have stale files, and tests can be using it.
pack_sdk() {
  local tree=$work/packages/sdk
  ops/scripts/sdk.sh install >&2
  mkdir -p "$tree"
  cp -R packages/sdk/{src,scripts,README.md,package.json,tsconfig*.json} "$tree"
  cp -R packages/contracts "$work/packages"
  cp LICENSE "$work"
  ln -s "$PWD/packages/sdk/node_modules" "$work/node_modules"
  npm --prefix "$tree" run --silent build >&2
  pack "$tree"
}

genesis=$(. ops/install/goenv.sh && "$go" run ./internal/dev/cmd/pack "$contracts/forge-artifacts" "$work/genesis")
mkdir "$work/launcher"
cp packages/dev/{package.json,*.js} LICENSE "$work/launcher"
npm --prefix "$work/launcher" pkg set "version=$version"
for platform in "$@"; do
  pack_program "${platform%/*}" "${platform#*/}"
done
pack "$work/launcher"
pack_sdk
