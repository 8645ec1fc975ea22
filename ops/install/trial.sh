#!/bin/bash
# Runs on a Debian that has nothing but /root/new.deb, and perhaps /root/old.deb of the version before, and does what
# docs/install.md says: an operator's first hour, an upgrade, the way back, and the removal. See test.sh.
set -Eeuo pipefail
etc=/etc/op-shared-sequencer
logs=/var/log/trial
mkdir -p $logs
cd /root
say() { echo "install: $*"; }
systemd() { [ -d /run/systemd/system ]; }
explain() {
  ! systemd || for unit in op-node op-geth@901 op-geth@902; do journalctl -o cat -u $unit >$logs/$unit; done
  tail -n 12 $logs/* | cut -c1-300
}
trap 'say "FAILED: line $LINENO: $BASH_COMMAND" >&2' ERR
trap '[ -e passed ] || explain >&2' EXIT

start() { systemctl start op-node; } # which wants its op-geths
stop() { systemctl stop op-node 'op-geth@*'; }
systemd || . ./nosystemd.sh

await() {
  local until=$((SECONDS + 120))
  until "$@" >$logs/awaited 2>&1; do
    [ $SECONDS -lt $until ] || { say "waited in vain for: $*"; return 1; }
    sleep 0.5
  done
}
bundle() { devnet bundle --rpc 901=http://127.0.0.1:9545,902=http://127.0.0.1:9546; }
ready() { await op-shared-sequencer status "${status_flags[@]}"; }
# works <what to say>: the installed version runs, and executes a bundle over both chains
works() {
  ready
  if systemd; then
    for unit in op-node op-geth@901 op-geth@902; do
      [ "/proc/$(systemctl show --value -p MainPID $unit)/exe" -ef "/usr/bin/${unit%@*}" ]
    done
  fi
  op-shared-sequencer check-config --online --ports=false --env-file $etc/op-node.env >$logs/check-config
  bundle | op-shared-sequencer bundle send --wait >$logs/sent 2>&1
  say "$(op-node --version): $1"
}
# block <number or hash> <member>
block() { op-geth attach --exec "eth.getBlock($1).$2" http://127.0.0.1:9545; }
canonical() { [[ $1 == '"0x'* && $(block "$(block "$1" number)" hash) == "$1" ]]; }
package() { dpkg "$@" >>$logs/dpkg 2>&1; }

# first_hour <package> [flags of init]
first_hour() {
  package -i "$1"
  devnet genesis --out chains >$logs/genesis
  devnet l1 --genesis chains/l1-genesis.json --datadir l1 >$logs/l1 2>&1 &
  l1=$!
  await grep -q 'L1 runs' $logs/l1
  (umask 077 && op-shared-sequencer init --from chains --l1 http://127.0.0.1:8545 --l1-beacon http://127.0.0.1:5052 "${@:2}") >$logs/init
  systemd-analyze verify --man=no op-node.service op-geth@901.service >$logs/verify 2>&1
  [ ! -s $logs/verify ] # it only warns of what it cannot read
  if systemd; then grep '^  systemctl ' $logs/init | sh -e 2>$logs/systemctl; else start; fi
  works "two chains run, and a bundle over both is executed"
  echo '# changed by the operator' >>$etc/op-node.env
}

# remove <directory of the data>
remove() {
  systemd || stop
  package -r op-shared-sequencer
  kill $l1 && wait $l1
  [[ ! -e /usr/bin/op-node && -z $(ss -Hltn) ]]
  grep -q 'changed by the operator' $etc/op-node.env
  package -P op-shared-sequencer
  [[ ! -e $etc/op-node.env && -z $(find /etc/systemd/system -name 'op-*') ]]
  [[ -e $etc/genesis/relayer.key && -d $1/geth-901/geth/chaindata && -d $1/node/shared-sequencer/ledger ]]
  say "removed: settings stayed until the purge, keys and chains stay"
  rm -rf $etc "$1" chains l1 $logs/l1
}

say "on Debian $(cat /etc/debian_version)"
[ -z "$(type -p go node git || true)" ]
data='/srv/100% "my" chains'
status_flags=()
first_hour new.deb --state-dir "$data" --listen batcher
systemd-analyze verify --man=no op-reth@901.service >$logs/verify 2>&1
[ ! -s $logs/verify ]
# Only gossip is open to others.
[ "$(ss -Hltun | awk '$5 !~ /^127\./ { sub(/.*:/, "", $5); print $5 }' | sort | xargs)" = "9222 9223" ]
devnet batcher >$logs/batcher 2>&1 &
batcher=$!
bundle | timeout 120 op-shared-sequencer bundle send --wait --safe >$logs/sent 2>&1
say "with a batcher, a bundle is safe"
if systemd; then
  # The programs only warn of a setting that they do not know.
  journalctl -o cat -u op-node -u 'op-geth@*' >journal
  if grep -iE 'unknown (config )?env' journal; then false; fi
  systemctl kill --kill-whom=main --signal=KILL op-node
  await sh -c 'systemctl show -p NRestarts op-node | grep -v =0'
  works "systemd has started it again after a crash"
fi
kill $batcher
wait $batcher
remove "$data"

if [ -e old.deb ]; then
  data=/var/lib/op-shared-sequencer
  # The release's status does not find the ports, and its devnet has no batcher.
  status_flags=(--node-rpc http://127.0.0.1:7545 --max-safe-lag 1h)
  first_hour old.deb
  head=$(block '"latest"' hash)
  dpkg-deb -x new.deb new
  new/usr/bin/op-shared-sequencer check-config --ports=false --env-file $etc/op-node.env >$logs/check-config
  later=$(printf '"firstSlot":"0x%x","maxSlots":"0xc8"' $(($(date +%s) + 15)))
  waiting=$(bundle | sed "s/\"maxSlots\":[^,}]*/$later/" | op-shared-sequencer bundle send | cut -d' ' -f1)
  systemd || stop
  package -i new.deb
  systemd || start
  await op-shared-sequencer bundle status "$waiting"
  works "upgraded, with a bundle that waited"
  op-shared-sequencer admin 901 admin_setLogLevel info >$logs/admin # with whatever authentication the old settings have
  canonical "$head"

  head=$(block '"latest"' hash)
  stop
  mv $data/node/shared-sequencer/bundles{,.newer}
  package -i old.deb
  start
  works "gone back"
  canonical "$head"
  remove $data
fi
touch passed
