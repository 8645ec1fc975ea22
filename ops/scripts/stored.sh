#!/usr/bin/env bash
# Has an earlier commit store the data of a set, for TestStored in op-e2e/system.
#
#   stored.sh <release or commit>
set -euo pipefail
name=${1:?stored.sh: expected a name in ops/releases, or a commit}
out=$PWD/op-e2e/system/testdata/stored
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$(ops/scripts/release.sh tree "$name")
contracts=$(ops/scripts/release.sh contracts "$name")
. ops/install/goenv.sh
"${GO:-go}" -C "$tree" build -o "$work/maker" "$out/maker/main.go"
"$work/maker" "$contracts/forge-artifacts" "$work/data"
cp -r --sparse=always "$work/data" "$work/sparse" # databases reserve a gigabyte of zeros
# Without what belongs to this machine or this run.
tar -C "$work/sparse" --sort=name --owner=0 --group=0 --numeric-owner --sparse \
  --exclude={nodekey,jwtsecret,'jwt.*',endpoints.json,plan.json,addrbook.json,LOG,nodes} -c . | xz -9e >"$out/$name.tar.xz"
ls -l "$out/$name.tar.xz"
