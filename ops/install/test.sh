#!/usr/bin/env bash
# Installs the Debian package in a chroot of plain Debian, without Go, Node and this repository, and does there what an
# operator does: trial.sh. It upgrades from the package of the last release, or of PREVIOUS: a release, a commit or a .deb file.
#
#   test.sh prepare   makes Debian and the packages, in build/test-install
#   test.sh run       tries them
#
# SYSTEMD=0 runs the units' command lines without systemd.
set -euo pipefail
step=${1:-}
[[ $step == prepare || $step == run ]] || { echo "test.sh: expected prepare or run" >&2; exit 2; }
skip() {
  [ "$step" = prepare ] || echo "install: SKIPPED: $*"
  exit 0
}
[ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ] || skip "a chroot needs root, on Linux"
for tool in debootstrap dpkg-deb unshare ip; do
  command -v $tool >/dev/null || skip "there is no $tool: apt-get install debootstrap iproute2 systemd-container"
done
unshare --mount --pid --net --fork true 2>/dev/null || skip "this machine allows no namespaces"
# Debian as this machine gets it.
mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null | sed -nE 's/^(URIs:|deb( \[.*\])?) +(https?:[^ ]*\/debian\/?)( .*)?$/\3/p' | head -1) || true
[ -n "$mirror" ] || skip "/etc/apt names no mirror of Debian"
work=$PWD/build/test-install
base=$work/bookworm.tar

if [ "$step" = prepare ]; then
  mkdir -p "$work"
  rm -rf "$work/base" "$work"/*.deb
  if [ ! -e "$base" ]; then
    unshare --mount debootstrap --variant=minbase --include=systemd,dbus,iproute2 bookworm "$work/base" "$mirror"
    rm -rf "$work/base/var/cache/apt/archives" "$work/base/var/lib/apt/lists"
    tar -C "$work/base" -cf "$base.tmp" .
    mv "$base.tmp" "$base"
    rm -rf "$work/base"
  fi
  arch=$(dpkg --print-architecture)
  new=build/dist/op-shared-sequencer_$(ops/scripts/version.sh debian)_$arch.deb
  [[ -e $new && $new != *dirty* ]] || FORMATS=deb ops/install/dist.sh "$arch"
  cp "$new" "$work/new.deb"
  old=${PREVIOUS:-}
  [[ $old == *.deb ]] || old=$(ops/scripts/release.sh deb) || [ $? = 3 ]
  [ -z "$old" ] || cp "$old" "$work/old.deb"
  exit
fi

root=$work/root
rm -rf "$root" && mkdir "$root"
tar -C "$root" -xf "$base"
cp ops/install/{trial,nosystemd}.sh "$work"/*.deb "$root/root/"
cp ops/install/trial.service "$root/etc/systemd/system/"
# Everything that is started and mounted ends with the namespaces. Their network has only a loopback of its own.
limit=(timeout --kill-after 30 $((900 * ${TEST_PACE:-1})))
if [ "${SYSTEMD:-1}" = 1 ] && command -v systemd-nspawn >/dev/null; then
  echo "install: starting Debian with systemd"
  scope=()
  [ -d /run/systemd/system ] || scope=(--keep-unit) # no systemd here could make one
  "${limit[@]}" systemd-nspawn --quiet --directory "$root" --machine "install-$$" --register=no "${scope[@]}" --private-network \
    --link-journal=no --console=read-only --boot -- --unit=trial.service >"$work/boot.log" 2>&1 </dev/null || true
  cat "$root/root/trial.log" 2>/dev/null || tail -n 3 "$work/boot.log"
fi
if [ ! -s "$root/root/trial.log" ]; then
  echo "install: SKIPPED: systemd, which needs a systemd-nspawn that works: running the units' command lines"
  "${limit[@]}" unshare --mount --pid --net --fork --kill-child --mount-proc="$root/proc" \
    sh -c 'ip link set lo up && exec chroot "$0" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin bash /root/trial.sh' "$root" || true
fi
[ -e "$root/root/passed" ] || { echo "install: FAILED: its files are in $root" >&2; exit 1; }
rm -rf "$root"
