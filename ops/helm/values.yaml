# One release is one node. README.md has the steps.

# operator, or follower.
role: operator
# The name at which other operators reach the Service <release>-peers. A follower needs none.
host: ""

# The op-node image of `make images`, in your registry.
image: ""
imagePullSecrets: []

# All chains of all dependency sets. Add new ones at the end, so that the others keep their ports.
chains: []
#  - id: 11155420
#    network: op-sepolia            # in the Superchain Registry; without it, chainFiles has the chain
#    rethChain: optimism-sepolia    # op-reth's name for that network
#    gossip: true                   # this node signs for its replicas, and serves its batcher
#    forwardTo: https://…/eth/901   # at a follower: where transactions go. It then has a gateway too
#    forwardCA: "-----BEGIN …"      # the certificate to trust there, if it is self-signed
#    replicas: true                 # at a follower: they can sync from its client, at the enode in its card
#    daServer: true                 # with Alt-DA: the Secret has its server's URL. A URL here goes into a Secret of the chart
#    args: [--cache=8192]           # for its client
#    storage: {size: 2Ti}           # overrides client.storage

# For chains outside the registry.
chainFiles:
  # Any volume source, with rollup-<chain>.json and l2-genesis-<chain>.json. Those are too large for a ConfigMap.
  volume: {}
  # Which of depset.json, depset-<chain>.json, l1-genesis.json and lagoon_nut_bundle.json it has as well.
  also: []

# Give these three with --set-file. Until it has its own card, the release only makes keys and prints that card.
card: ""
operators: ""
# Those of the other operators and of followers, by any names. The node's own may be among them.
cards: {}
# More lines of the peers file. Changes need no restart.
peers: []

# The name of your Secret, which is mounted at /secrets. Its keys:
#   l1, l1-beacon     URLs, several with commas
#   password          encrypts the keys on the node's volume
#   da-server-<chain> with daServer: true; a URL that does not end with a slash
#   relayer.key       at an operator
#   prover.key        with prover: true
#   p2p-<chain>.key   with gossip: true; and p2p-<chain>.key.next while you rotate it
# A .key may name a remote signer instead of holding the key.
secret: ""
prover: false
# Remote `operator` and `consensus` keys, as in docs/keys.md#remote-signers. Put the files of their `tls` into the Secret.
signers: {}
# A Secret of the type kubernetes.io/tls. With it, op-node's HTTP ports need TLS.
tlsSecret: ""

l1BlockTime: 12

# The addresses or CIDR ranges of op-batchers, which may throttle chains. <chain>=<range> is for one chain.
batcherAllow: []

# No op-challenger or op-dispute-mon asks this node: see docs/fault-proofs.md.
noChallenger: false
# The clients keep weeks of proofs. A follower's op-reths also serve op-challenger, if networkPolicy.from.client-rpc admits it.
keepProofs: false

# Arguments of op-shared-sequencer, such as [snapshot, fetch]. They stop the node, and run as a Job on its volume.
task: []

node:
  # More of op-node's variables (docs/configuration.md). They override the chart's.
  env: {}
  resources:
    # For two chains with full stores, and three hours between batches: see docs/hardware.md.
    requests: {cpu: "1", memory: 2Gi}
  # The class has to be of a CSI driver, on block storage that honours fsync. Never clone this volume, or restore it from a backup.
  storage: {size: 100Gi, className: ""}

client:
  # op-geth (this project's), or op-reth.
  kind: op-geth
  image: ""
  # Namespaces of its RPC, which only op-node can reach, but for keepProofs.
  modules: eth,net,web3,txpool,miner,debug
  args: []
  resources:
    requests: {cpu: "2", memory: 8Gi}
  # dataSource may name a VolumeSnapshot of a replica's data directory.
  storage: {size: 500Gi, className: "", dataSource: {}}

listenAddress: 0.0.0.0
ports:
  rpc: 8570
  status: 8572
  subblocks: 8573
  batcher: 8574
  node-rpc: 7545
  metrics: 7300
  consensus: 26656
  # These count up, one for each chain.
  gossip: 9222
  client-p2p: 30303
  client-rpc: 10000
  client-auth: 11000

services:
  rpc: {spec: {type: ClusterIP}, annotations: {}}
  internal: {spec: {type: ClusterIP}, annotations: {}}
  peers: {spec: {type: LoadBalancer}, annotations: {}}

networkPolicy:
  enabled: true
  # Who may connect to these ports, as a NetworkPolicy's `from`. An empty list admits nobody. Other ports are open to all.
  from:
    batcher: []
    signer: []
    client-rpc: []
    node-rpc: [{podSelector: {}}]
    metrics: [{namespaceSelector: {}}]

disruptionBudget:
  # Releases of one group share a budget, which only one of them may create. Default: a group of its own.
  group: ""
  create: true
  minAvailable: 1

monitoring:
  # A ServiceMonitor, and an alert for a missing pod. Both need the Prometheus Operator.
  enabled: false
  # The alerts and the dashboard cover all nodes, so enable them in one release.
  alerts: false
  dashboard: false
  labels: {}
  # The ServiceMonitor's, with tlsSecret.
  tlsConfig: {}

podAnnotations: {}
# nodeSelector, affinity, tolerations, topologySpreadConstraints, priorityClassName.
scheduling: {}
