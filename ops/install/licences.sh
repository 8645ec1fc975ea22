#!/usr/bin/env bash
# Writes the licences of the programs, and of all modules that are linked into them, to a directory.
#
#   licences.sh <directory> [package of one program, as GOOS and GOARCH build it]
set -euo pipefail
out=${1:?licences.sh: expected a directory}
go=${GO:-go}
rm -rf "$out" && mkdir -p "$out"
cp LICENSE "$out/copyright"
cat >>"$out/copyright" <<'END'

op-geth is a modified go-ethereum, under the GNU General Public License in COPYING, and its library under the GNU Lesser
General Public License in COPYING.LESSER. THIRD-PARTY has the licences of the other modules.

Released programs for Linux contain the GNU C Library, under the GNU Lesser General Public License.
END
cp build/upstream/op-geth/COPYING build/upstream/op-geth/COPYING.LESSER "$out/"
if [ $# -gt 1 ]; then
  programs=("$2")
else
  export CGO_ENABLED=1 GOOS=linux GOARCH=amd64
  programs=(./op-node/cmd ./op-shared-sequencer/cmd ./op-e2e/cmd/devnet github.com/ethereum/go-ethereum/cmd/geth)
fi
"$go" list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' "${programs[@]}" | LC_ALL=C sort -u -k1,1 | while read -r module dir; do
  find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | LC_ALL=C sort |
    while read -r file; do
      printf '\n==== %s: %s\n\n' "$module" "$(basename "$file")"
      cat "$file"
    done
done >"$out/THIRD-PARTY"
{
  printf '\n==== libsecp256k1: COPYING\n\n'
  cat build/upstream/op-geth/crypto/secp256k1/libsecp256k1/COPYING
} >>"$out/THIRD-PARTY"
gzip -9n "$out/THIRD-PARTY"
