{{- /* op-node's variables, as `op-shared-sequencer init` would write them. */}}
{{- define "sequencer.defaults" }}
{{- $v := .Values }}
{{- $ours := "OP_NODE_SHARED_SEQUENCER" }}
{{- $gossips := include "sequencer.gossips" . }}
OP_SUPERNODE_CHAINS: "{{ include "sequencer.chains" . }}"
OP_SUPERNODE_DATA_DIR: /data/node
OP_SUPERNODE_LOG_FORMAT: logfmt
OP_SUPERNODE_L1_HTTP_POLL_INTERVAL: {{ mul $v.l1BlockTime 250 }}ms
OP_SUPERNODE_VN_ALL_L1_EPOCH_POLL_INTERVAL: {{ mul $v.l1BlockTime 8 }}s
OP_SUPERNODE_VN_ALL_L2_ENGINE_AUTH: /pod/clients/jwt.hex
OP_SUPERNODE_VN_ALL_L2_ENGINE_KIND: {{ trimPrefix "op-" $v.client.kind }}
OP_SUPERNODE_RPC_ENABLE_ADMIN: "true"
OP_SUPERNODE_METRICS_ENABLED: "true"
{{ $ours }}_ENABLED: "true"
{{ $ours }}_ROTATION: cometbft
{{ $ours }}_OPERATORS: /etc/op-shared-sequencer/operators.json
{{ $ours }}_CONSENSUS_PEERS_FILE: /etc/op-shared-sequencer/peers
{{ $ours }}_OPERATOR_PASSWORD_FILE: /pod/operator.password
{{ $ours }}_ROLLUP_RPC_JWT_SECRET: /pod/admin.jwt
{{- /* The readiness probe needs up to ten seconds to fail twice. */}}
{{ $ours }}_RPC_STOP_DELAY: 15s

{{- $files := dict "depset.json" "OP_SUPERNODE_DEPENDENCY_SET" "l1-genesis.json" "OP_SUPERNODE_VN_ALL_ROLLUP_L1_CHAIN_CONFIG" "lagoon_nut_bundle.json" (print $ours "_LAGOON_BUNDLE") }}
{{- range $v.chainFiles.also }}
{{ get $files . | default (regexReplaceAll "^depset-([0-9]+)[.]json$" . "OP_SUPERNODE_VN_${1}_INTEROP_DEPENDENCY_SET") }}: /chains/{{ . }}
{{- end }}

{{- $listeners := dict "node-rpc" "OP_SUPERNODE_RPC" "metrics" "OP_SUPERNODE_METRICS" }}
{{- range list "rpc" "status" "subblocks" (and $gossips "batcher") | compact }}{{ $_ := set $listeners . (print $ours "_" (upper .)) }}{{ end }}
{{- range $name, $prefix := $listeners }}
{{ $prefix }}_ADDR: "{{ $v.listenAddress }}"
{{ $prefix }}_PORT: "{{ get $v.ports $name }}"
{{- end }}

{{- if $v.tlsSecret }}
{{ $ours }}_TLS_CERT: /tls/tls.crt
{{ $ours }}_TLS_KEY: /tls/tls.key
{{- end }}
{{- /* A network plugin may ignore the policy, so op-node also goes by the caller's address. */}}
{{- if $v.batcherAllow }}
{{ $ours }}_BATCHER_ALLOW: {{ join "," $v.batcherAllow | quote }}
{{- else if and $gossips (or $v.networkPolicy.from.batcher (not $v.networkPolicy.enabled)) (not (hasKey $v.node.env (print $ours "_BATCHER_ALLOW"))) }}
{{- fail "batcherAllow is missing, so no op-batcher could throttle its chain: expected the range from which its pods get their addresses" }}
{{- end }}
{{- if $v.noChallenger }}
{{ $ours }}_FAULT_PROOFS_NO_CHALLENGER: "true"
{{- end }}
{{- if $v.prover }}
{{ $ours }}_PROVER_KEY_FILE: /secrets/prover.key
{{- end }}

{{- if eq $v.role "operator" }}
{{ $ours }}_CONSENSUS_LISTEN: "{{ include "sequencer.listen" . }}:{{ $v.ports.consensus }}"
{{ $ours }}_OPERATOR_KEY_FILE: /data/node/shared-sequencer/operator.key
{{ $ours }}_ENCRYPTION_KEY_FILE: /data/encryption.key
{{ $ours }}_RELAYER_KEY_FILE: /secrets/relayer.key
{{- else }}
{{- $_ := required "no chain has gossip: true: a follower needs its owner's chain" $gossips }}
{{ $ours }}_CONSENSUS_LISTEN: "127.0.0.1:{{ $v.ports.consensus }}"
{{ $ours }}_FOLLOWER: "true"
{{- end }}

{{- $clients := list }}
{{- $gateways := list }}
{{- $keys := list }}
{{- range $i, $c := $v.chains }}
{{- $id := int64 $c.id }}
{{- $client := printf "%d=ws://127.0.0.1:%d" $id (add (get $v.ports "client-rpc") $i) }}
{{- $clients = append $clients $client }}
{{- if or (eq $v.role "operator") $c.forwardTo }}{{ $gateways = append $gateways (replace "=ws" "=http" $client) }}{{ end }}
OP_SUPERNODE_VN_{{ $id }}_L2_ENGINE_RPC: http://127.0.0.1:{{ add (get $v.ports "client-auth") $i }}
{{- if $c.network }}
OP_SUPERNODE_VN_{{ $id }}_NETWORK: {{ quote $c.network }}
{{- else if $v.chainFiles.volume }}
OP_SUPERNODE_VN_{{ $id }}_ROLLUP_CONFIG: /chains/rollup-{{ $id }}.json
{{- else }}
{{- fail (printf "chain %d has no network: expected one, or chainFiles.volume" $id) }}
{{- end }}
{{- if $c.daServer }}
OP_SUPERNODE_VN_{{ $id }}_ALTDA_ENABLED: "true"
OP_SUPERNODE_VN_{{ $id }}_ALTDA_GET_TIMEOUT: 1m0s
{{- end }}
{{- if $c.gossip }}
{{- $keys = append $keys (printf "%d=/secrets/p2p-%d.key" $id $id) }}
OP_SUPERNODE_VN_{{ $id }}_P2P_LISTEN_IP: "{{ $v.listenAddress }}"
OP_SUPERNODE_VN_{{ $id }}_P2P_LISTEN_TCP_PORT: "{{ add $v.ports.gossip $i }}"
{{- else if $gossips }}
OP_SUPERNODE_VN_{{ $id }}_P2P_DISABLE: "true"
{{- end }}
{{- end }}

{{- if eq $v.client.kind "op-reth" }}
{{ $ours }}_ENGINES_PUBLIC: {{ join "," $clients }}
{{- end }}
{{- if $gateways }}
{{ $ours }}_GATEWAY: {{ join "," $gateways }}
{{- end }}
{{- if $gossips }}
{{ $ours }}_GOSSIP_KEY_FILE: {{ join "," $keys }}
OP_SUPERNODE_VN_ALL_P2P_NO_DISCOVERY: "true"
OP_SUPERNODE_VN_ALL_P2P_BOOTNODES: ""
{{- else }}
OP_SUPERNODE_DISABLE_P2P: "true"
{{- end }}
{{- end }}

{{- define "sequencer.settings" }}
{{- $all := include "sequencer.defaults" . | fromYaml }}
{{- range $name, $value := .Values.node.env }}
  {{- if regexMatch "^OP_(SUPERNODE|NODE_SHARED_SEQUENCER)_(DATA_DIR|OPERATOR_KEY|ROTATION|ENABLED)" $name }}
    {{- fail (printf "node.env.%s would let a second pod act as this node: remove it" $name) }}
  {{- end }}
  {{- if regexMatch "_ALTDA_DA_SERVER$" $name }}
    {{- fail (printf "node.env.%s would show a URL that may have credentials: expected the chain's daServer instead" $name) }}
  {{- end }}
  {{- $_ := set $all $name $value }}
{{- end }}
{{- toJson $all }}
{{- end }}
