#!/bin/sh
# Installs the programs, and with root's rights their systemd units and user:
#
#   install.sh [PREFIX]     default: /usr/local
#
# An archive of a release has it beside the programs; `make install` calls it, and `make dist` for the Debian package.
# Settings are made by `op-shared-sequencer init`. With DESTDIR it only lays out files, below that directory.
set -eu
prefix=${1:-/usr/local}
prefix=${prefix%/}
here=$(cd "$(dirname "$0")" && pwd)
programs=${PROGRAMS:-$here/bin}
licences=${LICENCES:-$here/licences}
root=${DESTDIR:-}
case $prefix in
/*) ;;
*) echo "install.sh: $prefix: expected an absolute path" >&2 && exit 2 ;;
esac

# put <mode> <file> <to>
put() { install -D -m "$1" "$2" "$root$3"; }

for name in op-node op-geth op-shared-sequencer devnet; do put 0755 "$programs/$name" "$prefix/bin/$name"; done
for file in "$licences"/*; do put 0644 "$file" "$prefix/share/doc/op-shared-sequencer/$(basename "$file")"; done
for file in "$here"/files/*.env; do put 0644 "$file" "$prefix/share/doc/op-shared-sequencer/examples/$(basename "$file")"; done
if [ -z "$root" ] && [ "$(id -u)" != 0 ]; then
  echo "installed in $prefix/bin; for services, install as root"
  exit
fi

case $prefix in
/usr | /usr/local) ;;
*) echo "installed in $prefix/bin; for services, install in /usr/local, where systemd finds units" && exit ;;
esac

put 0755 "$here/files/init-op-geth" "$prefix/lib/op-shared-sequencer/init-op-geth"
for unit in op-node.service op-geth@.service op-reth@.service; do
  put 0644 "$here/files/$unit" "$prefix/lib/systemd/system/$unit"
  sed -i "s|@PREFIX@|$prefix|g" "$root$prefix/lib/systemd/system/$unit"
done
if [ -z "$root" ]; then
  sh "$here/debian/postinst" configure
  echo "installed in $prefix; op-shared-sequencer init sets up an operator"
fi
