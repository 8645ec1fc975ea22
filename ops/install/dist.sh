#!/usr/bin/env bash
# Makes what is released, in build/dist: for each architecture an archive, a Debian package and npm packages, and their SHA-256 sums.
# The programs are static. Machines with the same Go, C tools and npm, which TOOLS lists, make the same bytes.
#
#   dist.sh [amd64] [arm64]     default: both
#
# FORMATS=deb leaves the archives and the npm packages out. CGO_ENABLED=0 needs no C compiler, and makes slower programs.
set -euo pipefail
go=${GO:-go}
command -v dpkg-deb >/dev/null || { echo "dist: dpkg-deb is not in PATH: install dpkg" >&2; exit 1; }
read -r version _ epoch <<<"$(ops/scripts/version.sh)"
debian=$(ops/scripts/version.sh debian)
formats=${FORMATS:-archive deb npm}
cgo=${CGO_ENABLED:-1}
. ops/install/goenv.sh
[ $# -gt 0 ] || set -- amd64 arm64
for arch in "$@"; do
  [ "$cgo" = 0 ] || (use_c_compiler "$arch") || {
    echo "dist: no gcc here links static programs for linux/$arch: on Debian, apt-get install crossbuild-essential-$arch;" \
      "or name the other architecture in ARCH; or set CGO_ENABLED=0, for slower programs" >&2
    exit 1
  }
done
export GOOS=linux SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$epoch}
work=$PWD/build/dist.work out=$PWD/build/dist
rm -rf "$work" "$out"
mkdir -p "$work" "$out"
umask 022

ops/install/licences.sh "$work/licences"
carried=$(GOWORK=off GOOS= "$go" run ./op-e2e/genesis/carry build/contracts build/carried)
[ -n "$carried" ] || { echo "dist: no contracts in build/contracts: run make contracts" >&2; exit 1; }

"$go" env GOVERSION >"$out/TOOLS"
for arch in "$@"; do
  export GOARCH=$arch
  if [ "$cgo" != 0 ]; then
    use_c_compiler "$arch"
    {
      "$CC" --version | sed -n 1p
      "$("$CC" -print-prog-name=ld)" --version | sed -n 1p
      echo "libc.a for $arch: $(sha256sum <"$("$CC" -print-file-name=libc.a)" | cut -d' ' -f1)"
    } >>"$out/TOOLS"
  fi
  echo "dist: $version for linux/$arch" >&2
  name=op-shared-sequencer-${version#v}-linux-$arch
  tree=$work/$name
  mkdir -p "$tree/bin"
  ops/scripts/link.sh "$tree/bin/op-node" ./op-node/cmd
  ops/scripts/link.sh "$tree/bin/op-shared-sequencer" "$carried" ./op-shared-sequencer/cmd
  ops/scripts/link.sh "$tree/bin/devnet" "$carried" ./op-e2e/cmd/devnet
  ops/scripts/link.sh "$tree/bin/op-geth" github.com/ethereum/go-ethereum/cmd/geth
  cp -r "$work/licences" "$tree/licences"
  cp -r ops/install/install.sh ops/install/files "$tree/"
  install -D ops/install/debian/postinst "$tree/debian/postinst"
  [[ $formats != *archive* ]] || tar --sort=name --format=ustar --owner=0 --group=0 --numeric-owner --mode=go=rX,u+rw --mtime="@$SOURCE_DATE_EPOCH" \
    -C "$work" -c "$name" | gzip -6n >"$out/$name.tar.gz"

  root=$work/debian-$arch
  DESTDIR=$root "$tree/install.sh" /usr
  mkdir "$root/DEBIAN"
  cp ops/install/debian/{postinst,prerm,postrm} "$root/DEBIAN/"
  size=$(find "$root/usr" -type f -printf '%s\n' | awk '{ sum += $1 } END { print int(sum / 1024) }')
  sed -e "s/@VERSION@/$debian/" -e "s/@ARCH@/$arch/" -e "s/@SIZE@/$size/" \
    ops/install/debian/control >"$root/DEBIAN/control"
  find "$root" -type d -exec chmod 0755 {} +
  # One thread: several would compress to other bytes.
  dpkg-deb --root-owner-group --threads-max=1 -Zzstd -z9 --build "$root" "$out/op-shared-sequencer_${debian}_$arch.deb" >/dev/null
done
if [[ $formats == *npm* ]]; then
  echo "npm $(npm --version) on Node $(node --version)" >>"$out/TOOLS"
  CGO_ENABLED=$cgo ops/install/npm.sh build/contracts "$out" "${@/#/linux/}" "${@/#/darwin/}"
fi
(cd "$out" && sha256sum -- *.* >SHA256SUMS)
rm -rf "$work"
ls -l "$out" >&2
