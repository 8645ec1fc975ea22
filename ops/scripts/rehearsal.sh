#!/usr/bin/env bash
# Starts two stock chains, and takes them through docs/adopting.md to four operators and a follower with a challenger.
# The guide's commands are read from the guide: 'Roll back:1' is the second block under that heading.
#
#   PAUSE=1         wait for Enter before each step
#   BLOCK_TIME=4    seconds, which two cores can keep up with
#   PORT_OFFSET=0   added to all ports, which are between 5,000 and 10,000
#   WORK=build/rehearsal
#
# shellcheck disable=SC2034,SC2046,SC2086 # the guide's commands read these variables, and split flags into words
set -eum # with job control, each service has a process group
cd "$(dirname "$0")/../.."
ROOT=$PWD OFFSET=${PORT_OFFSET:-0}
WORK=${WORK:-$ROOT/build/rehearsal}

. ops/install/goenv.sh
ops/scripts/programs.sh devnet op-node op-geth op-shared-sequencer op-batcher stock-op-{geth,node,proposer,challenger,dispute-mon}
if ! command -v cast >/dev/null; then
  ops/scripts/npm.sh packages/gateway-e2e
  PATH=$(echo "$ROOT"/packages/gateway-e2e/node_modules/@foundry-rs/cast-*/bin):$PATH
fi
PATH=$ROOT/build/programs:$ROOT/build/stock:$PATH
rm -rf "$WORK/machines" "$WORK/logs"
mkdir -p "$WORK"/machines/{first,op1,op2,op3,follower}/{chains,cards} "$WORK/logs"
MACHINES=$WORK/machines

# Steps and services

say() {
  printf '\n\033[1m%s [%s] %s\033[0m\n' "$(date +%T)" "${MACHINE:-}" "$*"
}

pause() {
  [ -z "${PAUSE:-}" ] || read -rp 'Press Enter to go on.' _
}

fail() {
  echo "rehearsal: $*. The logs are in $WORK/logs, and in $MACHINES/*/node/data" >&2
  exit 1
}

# show prints a block of the guide, and puts it into BLOCK.
show() {
  BLOCK=$(awk -v heading="${1%:*}" -v wanted="${1##*:}" '
    /^#+ / { sub(/^#+ /, ""); under = $0 == heading; count = 0 }
    /^ *```$/ { inside = 0 }
    inside { sub(/^   /, ""); print }
    /^ *```sh$/ && under && count++ == wanted { inside = 1 }' "$ROOT/docs/adopting.md")
  [ -n "$BLOCK" ] || fail "docs/adopting.md has no block $1"
  say "${1%:*}"
  printf '%s\n' "$BLOCK"
  pause
}

step() {
  show "$1"
  eval "$BLOCK"
}

# await repeats a command until it succeeds, and then prints its output.
await() {
  local deadline=$((SECONDS + 600))
  until ("$@") >"$WORK/logs/last" 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "$* has failed for ten minutes: $(cat "$WORK/logs/last")"
    sleep "${INTERVAL:-1}"
  done
  cat "$WORK/logs/last"
}

# step_until is for the steps that the guide says to repeat.
step_until() {
  show "$1"
  INTERVAL=3 await eval "$BLOCK"
}

declare -A SERVICES

# start runs a command that ends with &, and gives a name to the services that it starts.
start() {
  local before
  stop "$1"
  before=$(jobs -p)
  eval "$2" >>"$WORK/logs/$1.log" 2>&1 </dev/null
  SERVICES[$1]=$(grep -vxF "${before:-none}" < <(jobs -p))
}

step_start() {
  show "$2"
  start "$1" "$BLOCK"
}

stop() {
  local name group groups=
  for name; do
    groups+=" ${SERVICES[$name]:-}"
    unset "SERVICES[$name]"
  done
  for group in $groups; do kill -- "-$group" 2>/dev/null || true; done
  for group in $groups; do
    wait "$group" 2>/dev/null || true
    while ps -eo pgid=,stat= | grep -qE "^ *$group +[^Z ]"; do sleep 0.1; done
  done
}

trap 'stop "${!SERVICES[@]}"' EXIT
trap 'exit 130' INT TERM

# Machines. Each is a directory, with ports of its own.

url() { echo "http://127.0.0.1:$(($1 + OFFSET))"; }
L1_RPC=$(url 8545) BEACON=$(url 5052) FIRST=$(url 7545) HOST=127.0.0.1 FLAGS=
DEPSET=$MACHINES/genesis/depset.json
export GETH_CACHE=32 OP_SHARED_SEQUENCER_TIMEOUT=20s OP_SHARED_SEQUENCER_MAX_LAG=1m
export OP_NODE_SHARED_SEQUENCER_CONSENSUS_TIMEOUT_PROPOSE=3s # five nodes share this machine

at() {
  local -A places=([first]=0 [op1]=100 [op2]=200 [op3]=300 [follower]=400)
  MACHINE=$1 PLACE=${places[$1]}
  cd "$MACHINES/$MACHINE"
  DIR=$PWD/node NODE=$(url $((7545 + PLACE)))
  export OP_SHARED_SEQUENCER_DIR=$DIR
}

# This gives init the machine's ports, all on the loopback, and keys that are quick to open.
op-shared-sequencer() {
  local offset=$((OFFSET + PLACE))
  [ "$1" != init ] || set -- init --lightkdf --port-offset $offset \
    --listen "gossip=127.0.0.1,consensus=127.0.0.1:$((6656 + offset)),geth-p2p=127.0.0.1:$((6303 + offset))" "${@:2}"
  command op-shared-sequencer "$@"
}

# The chains as they are before the migration, on upstream's programs

key() { # a funded L1 key of a chain: role 1 is its proposer, 2 its batcher, 4 its challenger, and 6 of chain 900 the owner
  cast wallet private-key 'test test test test test test test test test test test junk' "m/44'/60'/2'/$1/$2"
}
sender() { echo "--l1-eth-rpc $L1_RPC --private-key $(key "$1" "$2") --num-confirmations 1 --txmgr.receipt-query-interval 1s"; }
answers() { await cast rpc -r "$1" "$2" >/dev/null; }
block() { cast block "$2" -f "$3" -r "$1"; }
passes() { [ "$(block "$1" "$2" "$3")" -gt "$4" ]; }

# schedule_lagoon writes the first operator's files of the chains, with a time or with null.
schedule_lagoon() {
  for chain in 901 902; do
    sed -E "s/(\"(lagoon|interop)(_time|Time)\": *)[0-9]+/\1$1/" "$MACHINES/genesis/rollup-$chain.json" >"chains/rollup-$chain.json"
    sed -E "s/(\"(lagoon|interop)(_time|Time)\": *)[0-9]+/\1$1/" "$MACHINES/genesis/l2-genesis-$chain.json" >"chains/l2-genesis-$chain.json"
  done
}

start_l1() {
  devnet genesis --out "$MACHINES/genesis" --own-contracts --game-clock 2m --l2.block-time "${BLOCK_TIME:-4}" --lagoon-in 1000h >/dev/null
  cp "$MACHINES"/genesis/{l1-genesis.json,*.key} chains
  schedule_lagoon null
  start l1 "devnet l1 --genesis chains/l1-genesis.json --datadir l1 --http.port $((8545 + OFFSET)) --beacon.port $((5052 + OFFSET)) &"
  answers "$L1_RPC" eth_chainId
  (umask 077 && node -p 'crypto.randomBytes(32).toString("hex")' >jwt.hex)
}

start_client() {
  printf '[Node.P2P]\nListenAddr = "127.0.0.1:%d"\n' $((6$1 + OFFSET)) >"peers-$1.toml"
  stock-op-geth --datadir "geth-$1" --state.scheme hash init "chains/l2-genesis-$1.json" 2>>"$WORK/logs/geth-$1.log"
  start "geth-$1" "stock-op-geth --datadir geth-$1 --config peers-$1.toml --nodekeyhex $(key "$1" 9 | cut -c3-) --networkid $1 --syncmode full --gcmode archive \
    --nodiscover --nat none --ipcdisable --txpool.nolocals --txpool.journalremotes --verbosity 2 --authrpc.port $((8$1 + OFFSET)) --authrpc.jwtsecret jwt.hex \
    --http --http.port $((9$1 + OFFSET)) --http.api eth,net,web3,txpool,miner --ws --ws.port $((9$1 + OFFSET)) --ws.api eth,net,web3,txpool,miner,debug &"
  answers "$(url "9$1")" eth_chainId
}

start_batcher() { # takes a chain, and what sets its endpoints
  start "batcher-$1" "(set -a; $2; exec op-batcher $(sender "$1" 2) --max-channel-duration 2 --poll-interval 1s --rpc.addr 127.0.0.1 --rpc.port 0) &"
}

start_old() {
  start "old-$1" "stock-op-node --l1 $L1_RPC --l1.beacon $BEACON --l1.http-poll-interval 1s --l1.epoch-poll-interval 2s \
    --rpc.addr 127.0.0.1 --rpc.port $((7$1 + OFFSET)) --rpc.enable-admin --l2 $(url "8$1") --l2.jwt-secret jwt.hex --l2.enginekind geth \
    --rollup.config chains/rollup-$1.json --rollup.l1-chain-config chains/l1-genesis.json --safedb.path old-safedb-$1 --sequencer.enabled --p2p.disable &"
  answers "$(url "7$1")" optimism_syncStatus
  start_batcher "$1" "OP_BATCHER_L2_ETH_RPC=$(url "9$1") OP_BATCHER_ROLLUP_RPC=$(url "7$1")"
  await passes "$(url "9$1")" safe number "$(block "$(url "9$1")" latest number)"
}

# The guide

choose_chain() {
  CHAIN=$1 ENGINE=$(url "8$1") PUBLIC=ws://127.0.0.1:$((9$1 + OFFSET))
  OLD=$(url "7$1") HISTORY=$(url "7$1") OLD_SAFEDB=old-safedb-$1
}

feed_batchers() {
  say "Restart the batchers with the endpoints of op-batcher-<chain>.env"
  pause
  for chain; do
    answers "$NODE/$chain" optimism_syncStatus
    start_batcher "$chain" ". $DIR/op-batcher-$chain.env"
  done
}

take_over() { # takes the chains that our op-node then has
  step 'With the client that the chain has:0'
  step_until 'With the client that the chain has:1'
  step 'With the client that the chain has:2'
  stop "batcher-$CHAIN" "old-$CHAIN"
  step_start first 'With the client that the chain has:3'
  feed_batchers "$@"
}

migrate() {
  take_over "$@"
  step_until 'With the client that the chain has:4'
}

migrate_again() {
  take_over "$@"
  step 'Roll back:3'
  step_until 'With the client that the chain has:4'
}

roll_back() {
  step 'Roll back:0'
  stop "batcher-$CHAIN" first
  step 'Roll back:1'
  start_old "$CHAIN"
  step_until 'Roll back:2'
}

as_owner() { cast send -r "$L1_RPC" --private-key "$(key 900 6)" "$@"; }
field() { node -p "require('./migration.json').$1"; }

share_contracts() {
  PRESTATE=0x03$(printf 'ab%.0s' {1..31}) PROPOSER=$(cast wallet address "$(key 901 1)")
  show 'Share the contracts on L1:0'
  await eval "$BLOCK | grep 'meet the requirements of opcm.migrate'"
  step_until 'Share the contracts on L1:1'
  say "The owner sends that call. It is a plain account here, which makes the delegatecall with the code of a small forwarder (EIP-7702)"
  pause
  local forwarder
  forwarder=$(as_owner --create "0x602b8060095f395ff3365f5f375f5f365f73$(field to | cut -c3-)5af43d5f5f3e6029573d5ffd5b00" | awk '/^contractAddress/ { print $2 }')
  as_owner --auth "$forwarder" --gas-limit 16000000 "$(field from)" "$(field data)" | grep '^status .*success'
  step_until 'Share the contracts on L1:0'
}

cross_lagoon() {
  say "Schedule Lagoon at the clients"
  pause
  stop batcher-901 batcher-902 first
  stop geth-901 geth-902
  local lagoon=$(($(date +%s) + 20))
  schedule_lagoon $lagoon
  start_client 901
  start_client 902
  step 'Cross Lagoon:0'
  step_start first 'With the client that the chain has:3'
  feed_batchers 901 902
  await passes "$(url 9901)" safe timestamp $lagoon
}

exchange_cards() {
  enode() { echo "$1=enode://$(cast wallet public-key --private-key "$(key "$1" 9)" | cut -c3-)@127.0.0.1:$((6$1 + OFFSET))"; }
  ENODES=$(enode 901),$(enode 902)
  step 'From one operator to several:0'
  for machine in op1 op2 op3; do
    at $machine
    cp ../first/chains/{*.json,relayer.key} chains
    step 'From one operator to several:1'
  done
  at follower
  cp ../first/chains/{*.json,p2p-*.key} chains
  step 'From one operator to several:2'
  for machine in "${NODES[@]}"; do
    for other in "${NODES[@]}"; do cp "../$other/node/card.json" "../$machine/cards/$other.json"; done
  done
  at first
  step 'From one operator to several:3'
  for machine in "${OTHERS[@]}"; do
    at "$machine"
    cp ../first/operators.json .
    step 'From one operator to several:4'
  done
}

stand_by() {
  for machine in "${OTHERS[@]}"; do
    at "$machine"
    step_start "$machine" 'From one operator to several:5'
  done
  step_until 'From one operator to several:6'
  for machine in "${OTHERS[@]}"; do
    at "$machine"
    step_until 'Reading the messages:0'
    step_until 'From one operator to several:7'
  done
}

hand_over() {
  at first
  step 'From one operator to several:4'
  step_until 'From one operator to several:8'
  local stopped=$SECONDS last
  last=$(block "$(url 9901)" latest number)
  for machine in "${OTHERS[@]}" first; do
    at "$machine"
    [ "$machine" = first ] || cp ../first/handover.json .
    step 'From one operator to several:9'
  done
  step_start first 'With the client that the chain has:3'
  INTERVAL=0.3 await passes "$(url 9945)" latest number "$last"
  say "The chains paused for $((SECONDS - stopped)) seconds"
  at follower
  feed_batchers 901 902
  for machine in "${NODES[@]}"; do
    at "$machine"
    step_until 'With the client that the chain has:4'
  done
}

# op-challenger asks cannon for the prestate's hash, and needs no more of it in the top half of a game.
connect_challenger() {
  cat >cannon <<END && chmod +x cannon
#!/bin/sh
[ "\$1" = witness ] && echo '{"witnessHash":"$PRESTATE","witness":"0x00","step":0,"exited":false}'
END
  touch unused && mkdir games
  PROPOSER_FLAGS="$(sender 901 1) --proposal-interval 1m --poll-interval 2s --allow-non-finalized --rpc.addr 127.0.0.1 --rpc.port 0"
  MONITOR_FLAGS="--l1-eth-rpc $L1_RPC --monitor-interval 5s --metrics.enabled --metrics.addr 127.0.0.1 --metrics.port $((7301 + OFFSET))"
  CHALLENGER_FLAGS="$(sender 901 4) --l1-beacon $BEACON --datadir games --http-poll-interval 2s --l1-genesis chains/l1-genesis.json
    --depset-config chains/depset.json --cannon-kona-server unused --cannon-kona-prestate unused --cannon-bin ./cannon --l2-eth-rpc $(url 9945),$(url 9946)
    --rollup-config chains/rollup-901.json,chains/rollup-902.json --l2-genesis chains/l2-genesis-901.json,chains/l2-genesis-902.json"
  step_start fault-proofs 'Connect the fault-proof programs:0'
}

monitor_counts() {
  node -e 'fetch(process.argv[1]).then((r) => r.text()).then(console.log)' "$(url 7301)/metrics" | grep "^op_dispute_mon_games_agreement.*status=\"$1\"} [1-9]"
}

defeat_false_root() {
  say "Propose a super root whose output roots are 1 and 2. The challenger wins when the game's clock of two minutes has run out"
  pause
  local factory false
  factory=$(op-shared-sequencer fault-proofs flags --node-rpc "$NODE" op-challenger 901 | grep -o '0x[0-9a-fA-F]\{40\}')
  false=0x01$(printf %016x%064x%064x%064x%064x "$(block "$(url 9945)" safe timestamp)" 901 1 902 2)
  as_owner "$factory" 'create(uint32,bytes32,bytes)' 9 "$(cast keccak "$false")" "$false" --value 0.08ether | grep '^status .*success'
  INTERVAL=5 await monitor_counts disagree_challenger_wins
  INTERVAL=5 await monitor_counts agree_defender_wins
}

OTHERS=(op1 op2 op3 follower) NODES=(first op1 op2 op3 follower)

at first
say "Start L1, and two chains on upstream's programs"
start_l1
for chain in 901 902; do
  start_client $chain
  start_old $chain
done

choose_chain 901
step 'Set up our op-node:0'
step 'Set up our op-node:1'
migrate 901
roll_back
migrate_again 901

choose_chain 902
step 'A second chain joins:0'
migrate 901 902
KEY=$(cast wallet private-key 'test test test test test test test test test test test junk') RPC_901=$(url 9901) RPC_902=$(url 9902)
step 'A second chain joins:1'

share_contracts
cross_lagoon

exchange_cards
stand_by
hand_over

at follower
connect_challenger
defeat_false_root

say "The rehearsal has passed. Its programs stop now"
pause
