#!/usr/bin/env bash
# Installs the Debian package in a chroot of plain Debian, without Go, Node and this repository, and does there what an
# operator does: trial.sh. It upgrades from the package of the commit before: PREVIOUS=HEAD~1, or a .deb file.
# SYSTEMD=0 runs the units' command lines without systemd.
set -euo pipefail
skip() { echo "install: SKIPPED: $*"; exit 0; }
[ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ] || skip "a chroot needs root, on Linux"
for tool in debootstrap dpkg-deb unshare ip; do
  command -v $tool >/dev/null || skip "there is no $tool: apt-get install debootstrap iproute2 systemd-container"
done
unshare --mount --pid --net --fork true 2>/dev/null || skip "this machine allows no namespaces"
arch=$(dpkg --print-architecture)
work=$PWD/build/test-install
mkdir -p "$work"

# Debian as this machine gets it.
base=$work/bookworm.tar
if [ ! -e "$base" ]; then
  mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null | sed -nE 's/^(URIs:|deb( \[.*\])?) +(https?:[^ ]*\/debian\/?)( .*)?$/\3/p' | head -1) || true
  [ -n "$mirror" ] || skip "/etc/apt names no mirror of Debian"
  echo "install: making a plain Debian from $mirror"
  rm -rf "$work/base"
  timeout 400 unshare --mount debootstrap --variant=minbase --include=systemd,dbus,iproute2 bookworm "$work/base" "$mirror" >"$work/debootstrap.log" 2>&1 ||
    skip "debootstrap failed: $(tail -1 "$work/debootstrap.log")"
  rm -rf "$work/base/var/cache/apt/archives" "$work/base/var/lib/apt/lists"
  tar -C "$work/base" -cf "$base.tmp" . && mv "$base.tmp" "$base"
  rm -rf "$work/base"
fi

# package <tree> <to>: what `make dist` has made of this commit, or makes now
package() {
  local deb
  deb=$1/build/dist/op-shared-sequencer_$(cd "$1" && ops/scripts/version.sh debian)_$arch.deb
  if [ ! -e "$deb" ] || [[ $deb == *dirty* ]]; then
    (cd "$1" && FORMATS=deb ops/install/dist.sh "$arch") 2>"$work/dist.log" || { tail -20 "$work/dist.log" >&2; return 1; }
  fi
  cp "$deb" "$2"
}
# The commit before may be any. One that was asked for has to do.
no_upgrade() {
  [ -z "${PREVIOUS:-}" ] || { echo "install: PREVIOUS: $*" >&2; exit 1; }
  echo "install: the upgrade is SKIPPED: $*"
}
echo "install: making the package"
package "$PWD" "$work/new.deb"
rm -f "$work/old.deb"
previous=${PREVIOUS:-HEAD~1}
commit=$(git rev-parse --verify --quiet "$previous^{commit}" || true)
if [[ $previous == *.deb ]]; then
  cp "$previous" "$work/old.deb"
elif [ -z "$commit" ] || ! git cat-file -e "$commit:ops/install/trial.service" 2>/dev/null; then
  no_upgrade "$previous is not in this clone, or has no package that is set up by init"
else
  echo "install: making the package of $(git log -1 --format='%h %s' "$commit")"
  rm -rf "$work/src" && mkdir -p "$work/src/build"
  git archive "$commit" | tar -x -C "$work/src"
  cp -r build/contracts "$work/src/build/"
  { make -s -C "$work/src" upstream && package "$work/src" "$work/old.deb"; } || no_upgrade "$previous does not build"
  rm -rf "$work/src"
fi

root=$work/root
rm -rf "$root" && mkdir "$root"
tar -C "$root" -xf "$base"
cp ops/install/{trial,nosystemd}.sh "$work"/*.deb "$root/root/"
cp ops/install/trial.service "$root/etc/systemd/system/"
# Everything that is started and mounted ends with the namespaces. Their network has only a loopback of its own.
limit=(timeout --kill-after 30 600)
if [ "${SYSTEMD:-1}" = 1 ] && command -v systemd-nspawn >/dev/null; then
  echo "install: starting Debian with systemd"
  scope=()
  [ -d /run/systemd/system ] || scope=(--keep-unit) # no systemd here could make one
  "${limit[@]}" systemd-nspawn --quiet --directory "$root" --machine "install-$$" --register=no "${scope[@]}" --private-network \
    --link-journal=no --console=read-only --boot -- --unit=trial.service >"$work/boot.log" 2>&1 </dev/null || true
  cat "$root/root/trial.log" 2>/dev/null || tail -n 3 "$work/boot.log"
fi
if [ ! -s "$root/root/trial.log" ]; then
  echo "install: systemd is SKIPPED, which needs a systemd-nspawn that works: running the units' command lines"
  "${limit[@]}" unshare --mount --pid --net --fork --kill-child --mount-proc="$root/proc" \
    sh -c 'ip link set lo up && exec chroot "$0" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin bash /root/trial.sh' "$root" || true
fi
[ -e "$root/root/passed" ] || { echo "install: FAILED: its files are in $root" >&2; exit 1; }
rm -rf "$root"
