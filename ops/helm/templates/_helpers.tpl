{{- define "sequencer.labels" -}}
app.kubernetes.io/name: op-shared-sequencer
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "sequencer.selector" -}}
{{ include "sequencer.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "sequencer.group" -}}
op-shared-sequencer/group: {{ .Values.disruptionBudget.group | default .Release.Name | quote }}
{{- end }}

{{- define "sequencer.chains" -}}
{{ range $i, $c := .Values.chains }}{{ if $i }},{{ end }}{{ int64 $c.id }}{{ end }}
{{- end }}

{{- /* Not empty if the node has a chain's gossip key. */}}
{{- define "sequencer.gossips" -}}
{{ range .Values.chains }}{{ if .gossip }}yes{{ end }}{{ end }}
{{- end }}

{{- /* The DA servers whose URLs are among the values, as the keys of a Secret. */}}
{{- define "sequencer.daServers" -}}
{{ range .Values.chains }}{{ if kindIs "string" .daServer }}da-server-{{ int64 .id }}: {{ trimSuffix "/" .daServer | quote }}
{{ end }}{{ end }}
{{- end }}

{{- /* listenAddress, as it stands before a port. */}}
{{- define "sequencer.listen" -}}
{{ printf (contains ":" .Values.listenAddress | ternary "[%s]" "%s") .Values.listenAddress }}
{{- end }}

{{- define "sequencer.nodeID" -}}
{{ get (fromJson .Values.card) "peer" | regexFind "[0-9a-f]{40}" | required "card has no node ID: expected what the release's first Job printed" }}
{{- end }}

{{- /* The ports that others can reach, each with its Service, and its key in networkPolicy.from. */}}
{{- define "sequencer.ports" }}
{{- $services := dict "rpc" "rpc" "status" "rpc" "subblocks" "rpc" "node-rpc" "internal" "metrics" "internal" }}
{{- if include "sequencer.gossips" . }}{{ $_ := set $services "batcher" "internal" }}{{ end }}
{{- if eq .Values.role "operator" }}{{ $_ := set $services "consensus" "peers" }}{{ end }}
{{- range $name, $service := $services }}
- {name: {{ $name }}, key: {{ $name }}, service: {{ $service }}, port: {{ get $.Values.ports $name }}}
{{- end }}
{{- with .Values.signers.consensus }}
- {name: signer, key: signer, service: internal, port: {{ regexFind "[0-9]+$" .url | required "signers.consensus.url has no port: expected tcp://<signer's ID>@0.0.0.0:<port>" }}}
{{- end }}
{{- range $i, $c := .Values.chains }}
{{- if include "sequencer.servesKona" $ }}
- {name: client-rpc-{{ $i }}, key: client-rpc, service: internal, port: {{ add (get $.Values.ports "client-rpc") $i }}}
{{- end }}
{{- if $c.gossip }}
- {name: gossip-{{ $i }}, key: gossip, service: peers, port: {{ add $.Values.ports.gossip $i }}}
{{- end }}
{{- if or (eq $.Values.role "operator") $c.replicas }}
- {name: client-p2p-{{ $i }}, key: client-p2p, service: peers, port: {{ add (get $.Values.ports "client-p2p") $i }}}
{{- end }}
{{- end }}
{{- end }}

{{- /* The peers, and the enodes by chain. A card comes from another organisation, so only entries of the right form pass. */}}
{{- define "sequencer.neighbours" }}
{{- $peers := list }}
{{- $enodes := dict }}
{{- $at := `@[\w.:\[\]-]+:\d+` }}
{{- range $name, $text := .Values.cards }}
  {{- $card := fromJson $text }}
  {{- $peer := get $card "peer" }}
  {{- if regexMatch "^follower:[0-9a-f]{40}$" $peer }}
    {{- if eq $.Values.role "operator" }}{{ $peers = append $peers $peer }}{{ end }}
  {{- else if not (hasPrefix (include "sequencer.nodeID" $) $peer) }}
    {{- range dig "behind" "sentries" (list $peer) $card }}
      {{- if not (regexMatch (print "^[0-9a-f]{40}" $at "$") .) }}{{ fail (printf "cards.%s: peer %q: expected <node ID>@<host>:<port>" $name .) }}{{ end }}
      {{- $peers = append $peers . }}
    {{- end }}
    {{- range $chain, $enode := $card.enodes }}
      {{- if not (regexMatch (print "^enode://[0-9a-f]{128}" $at `(\?discport=\d+)?$`) $enode) }}{{ fail (printf "cards.%s: %q: expected enode://<key>@<host>:<port>" $name $enode) }}{{ end }}
      {{- $_ := set $enodes $chain (append (dig $chain list $enodes) $enode | uniq) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- dict "peers" (concat $peers .Values.peers | uniq) "enodes" (ternary $enodes dict (eq .Values.role "operator")) | toJson }}
{{- end }}
