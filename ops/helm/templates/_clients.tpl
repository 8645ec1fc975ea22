{{- /* The containers of the chains' clients. As sidecars they start before op-node, and stop after it. They have no probes, as one chain must not hold up the others. */}}
{{- define "sequencer.clients" }}
{{- $v := .Values }}
{{- $enodes := (include "sequencer.neighbours" . | fromJson).enodes }}
{{- range $i, $c := $v.chains }}
{{- $id := int64 $c.id | toString }}
{{- $at := dict "Values" $v "chain" $c "id" $id "enodes" (dig $id list $enodes) "genesis" (printf "/chains/l2-genesis-%s.json" $id) }}
{{- range list "rpc" "auth" "p2p" }}{{ $_ := set $at . (add (get $v.ports (print "client-" .)) $i) }}{{ end }}
{{- if and (eq $v.client.kind "op-geth") (not $c.network) }}
- name: genesis-{{ $id }}
  args: [init, --datadir=/data/, {{ $at.genesis }}]
  {{- include "sequencer.client" $at | nindent 2 }}
{{- end }}
{{- /* op-node tells an operator's op-reth by admin_* who gets its mempool. */}}
{{- $admin := and (eq $v.client.kind "op-reth") (eq $v.role "operator") (not (regexMatch "admin|all" $v.client.modules)) }}
- name: client-{{ $id }}
  restartPolicy: Always
  args:
    {{- include (print "sequencer." $v.client.kind) $at | nindent 4 }}
    - --datadir=/data/
    - --ipcdisable
    - --nat=none
    {{- range list "http" "ws" }}
    - --{{ . }}
    - "--{{ . }}.addr={{ if include "sequencer.servesKona" $ }}{{ $v.listenAddress }}{{ else }}127.0.0.1{{ end }}"
    - --{{ . }}.port={{ $at.rpc }}
    - --{{ . }}.api={{ if $admin }}admin,{{ end }}{{ $v.client.modules }}
    {{- end }}
    - --authrpc.addr=127.0.0.1
    - --authrpc.port={{ $at.auth }}
    - --authrpc.jwtsecret=/pod/jwt.hex
    {{- range concat $v.client.args ($c.args | default list) }}
    - {{ quote . }}
    {{- end }}
  {{- include "sequencer.client" $at | nindent 2 }}
{{- end }}
{{- end }}

{{- /* Only op-reth can serve op-challenger's kona-host, and only a follower's has no mempool to hide. */}}
{{- define "sequencer.servesKona" }}
{{- if and .Values.keepProofs (eq .Values.role "follower") (eq .Values.client.kind "op-reth") }}true{{ end }}
{{- end }}

{{- define "sequencer.client" -}}
image: {{ quote .Values.client.image }}
env:
  - {name: HOME, value: /data/}
  {{- if .chain.forwardCA }}
  - {name: SSL_CERT_FILE, value: /etc/op-shared-sequencer/forward-ca-{{ .id }}.crt}
  {{- end }}
resources: {{ toJson .Values.client.resources }}
{{ include "sequencer.confined" . }}
volumeMounts:
  - {name: client-{{ .id }}, mountPath: /data}
  - {name: pod, mountPath: /pod, subPath: clients, readOnly: true}
  - {name: settings, mountPath: /etc/op-shared-sequencer, readOnly: true}
  {{- if .Values.chainFiles.volume }}
  - {name: chains, mountPath: /chains, readOnly: true}
  {{- end }}
{{- end }}

{{- define "sequencer.op-geth" -}}
- {{ with .chain.network }}--op-network={{ . }}{{ else }}--networkid={{ .id }}{{ end }}
- --syncmode=full
- --verbosity=2
- --nodiscover
- --rollup.txpool.trusted-peers-only
- --txpool.nolocals
- --txpool.journalremotes
- --rollup.interoprpc=http://127.0.0.1:{{ .Values.ports.rpc }}
- --rollup.interopmempoolfiltering
{{- if .Values.keepProofs }}
- --gcmode=archive
- --history.state=2592000
- --history.trienode=2592000
{{- end }}
{{- with .chain.forwardTo }}
- --rollup.sequencerhttp={{ . }}
{{- if not (regexMatch "enable(txpool|-)admission" (toJson (list $.Values.client.args $.chain.args))) }}
- --rollup.txpool.enable-admission
{{- end }}
{{- end }}
{{- if eq .Values.role "operator" }}
- --rollup.txpool.disable-gossip=false
- --maxpeers={{ len .enodes | add1 | mul 3 }} {{- /* it dials a third of them */}}
{{- else }}
- --rollup.txpool.disable-gossip
- --maxpeers={{ if .chain.replicas }}50{{ else }}0{{ end }}
{{- end }}
{{- if or (eq .Values.role "operator") .chain.replicas }}
- --nodekey=/pod/client-{{ .id }}.nodekey
{{- end }}
- --config=/pod/op-geth-{{ .id }}.toml {{- /* `keys prepare` writes it, with op-node's fork times */}}
{{- end }}

{{- /* A test compares these with internal/superchain/reth. */}}
{{- define "sequencer.op-reth" -}}
- node
- --chain={{ if .chain.network }}{{ required (printf "chain %s has no rethChain: expected op-reth's name for %s" .id .chain.network) .chain.rethChain }}{{ else }}{{ .genesis }}{{ end }}
- --txpool.nolocals
- --color=never
- --log.file.max-files=0
- -vv
- --log.stdout.filter=reth::cli=info
- --disable-discovery
- --no-persist-peers
- --engine.persistence-threshold=6
- --engine.memory-block-buffer-target=1
- --txpool.max-new-txns=32768
- --txpool.max-pending-txns=32768
{{- if .Values.keepProofs }}
- --rpc.eth-proof-window=1209600
{{- end }}
- --rollup.interop-http=http://127.0.0.1:{{ .Values.ports.rpc }}
{{- with .chain.forwardTo }}
- --rollup.sequencer={{ . }}
{{- if not (contains "retain-forwarded-txs" (toJson (list $.Values.client.args $.chain.args))) }} {{- /* it refuses a flag twice */}}
- --rollup.retain-forwarded-txs
{{- end }}
{{- end }}
{{- if or (eq .Values.role "operator") .chain.replicas }}
- "--addr={{ .Values.listenAddress }}"
- --port={{ .p2p }}
- --p2p-secret-key=/pod/client-{{ .id }}.nodekey
{{- with .enodes }}
- --trusted-peers={{ join "," . }}
{{- end }}
{{- else }}
- --addr=127.0.0.1
- --port=0
- --max-outbound-peers=0
- --max-inbound-peers=0
{{- end }}
{{- if ne .Values.role "operator" }}
- --rollup.disable-tx-pool-gossip
{{- else if not (contains "tx-propagation-policy" (toJson (list .Values.client.args .chain.args))) }}
- --tx-propagation-policy=trusted
{{- end }}
{{- end }}
