# Alerts of an operator. Each has an entry in docs/runbook.md, by its name.
# critical: somebody has to look now. warning: within the day.
groups:
  - name: shared-sequencer
    rules:
      - alert: Unhealthy
        # The verdict of op-shared-sequencer status. The other alerts name a cause, or warn ahead of one.
        expr: op_shared_sequencer_healthy == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the node is not healthy: status names its problems"
          runbook_url: docs/runbook.md#unhealthy
      - alert: NoSlots
        expr: time() - op_shared_sequencer_last_slot_timestamp_seconds > 30
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no slot was sealed for {{ $value | humanizeDuration }}"
          runbook_url: docs/runbook.md#noslots
      - alert: OpNodeDown
        expr: up{job="op-node"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: op-node is down or unreachable"
          runbook_url: docs/runbook.md#opnodedown
      - alert: SlotsLate
        expr: |
          histogram_quantile(0.9, sum by (instance, le) (rate(op_shared_sequencer_slot_late_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one slot in ten is delivered more than {{ $value | humanizeDuration }} after its timestamp"
          runbook_url: docs/runbook.md#slotslate
      - alert: SlotsFail
        expr: increase(op_shared_sequencer_slots_failed_total{reason!~"aborted|overtaken"}[10m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this operator fails to propose ({{ $labels.reason }})"
          runbook_url: docs/runbook.md#slotsfail
      - alert: ChainLeftOut
        expr: op_shared_sequencer_chain_left_out == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: slots are being built without chain {{ $labels.chain_id }}"
          runbook_url: docs/runbook.md#chainleftout
      - alert: ChainLag
        expr: |
          time() - op_shared_sequencer_chain_block_timestamp_seconds{level="unsafe"} > 60
            and on (instance, chain_id) op_shared_sequencer_chain_member == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the head of chain {{ $labels.chain_id }} is {{ $value | humanizeDuration }} old"
          runbook_url: docs/runbook.md#chainlag
      - alert: SafeHeadLag
        expr: |
          time() - op_shared_sequencer_chain_block_timestamp_seconds{level="safe"} > 3600
            and on (instance, chain_id) op_shared_sequencer_chain_member == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the safe head of chain {{ $labels.chain_id }} is {{ $value | humanizeDuration }} old"
          runbook_url: docs/runbook.md#safeheadlag
      - alert: BatchesOverdue
        expr: op_shared_sequencer_chain_sequencing_window_used_ratio and op_shared_sequencer_chain_batches_overdue == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: chain {{ $labels.chain_id }} has posted no batch for {{ $value | humanizePercentage }} of the sequencing window, and its cross-chain work has stopped"
          runbook_url: docs/runbook.md#batchesoverdue
      - alert: BlocksDelayed
        expr: sum by (instance, chain_id, cause) (increase(op_shared_sequencer_blocks_delayed_total[10m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: chain {{ $labels.chain_id }} receives agreed blocks late ({{ $labels.cause }})"
          runbook_url: docs/runbook.md#blocksdelayed
      - alert: BlocksTakenBack
        expr: increase(op_shared_sequencer_blocks_taken_back_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} agreed blocks of chain {{ $labels.chain_id }} were reorged"
          runbook_url: docs/runbook.md#blockstakenback
      - alert: L1Contradicts
        expr: op_shared_sequencer_chain_split_bundles and op_shared_sequencer_chain_contradicted_blocks > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: L1 contradicts agreed blocks of chain {{ $labels.chain_id }}, and has split {{ $value }} bundles: status and audit name them"
          runbook_url: docs/runbook.md#l1contradicts
      - alert: FaultProofsAtRisk
        expr: op_shared_sequencer_fault_proofs_at_risk == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: fault proofs or withdrawals of chain {{ $labels.chain_id }} are at risk ({{ $labels.kind }}): status has the way out"
          runbook_url: docs/runbook.md#faultproofsatrisk

  - name: agreement
    rules:
      - alert: QuorumLost
        expr: op_shared_sequencer_rotation_quorum_lost == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the quorum is lost, and the set is halted"
          runbook_url: docs/runbook.md#quorumlost
      - alert: OperatorRemoved
        expr: op_shared_sequencer_rotation_removed == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this operator was removed from the set"
          runbook_url: docs/runbook.md#operatorremoved
      - alert: QuorumAtRisk
        # What is left without the strongest of those that vote is no more than two thirds.
        expr: |
          sum by (instance) (op_shared_sequencer_operator_power * op_shared_sequencer_operator_votes)
            - max by (instance) (op_shared_sequencer_operator_power * op_shared_sequencer_operator_votes)
            <= 2 / 3 * sum by (instance) (op_shared_sequencer_operator_power)
            and min by (instance) (op_shared_sequencer_operator_votes) == 0
            unless on (instance) op_shared_sequencer_rotation_quorum_lost == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: one more operator failure halts the set"
          runbook_url: docs/runbook.md#quorumatrisk
      - alert: OperatorMissing
        expr: op_shared_sequencer_operator_votes == 0 or op_shared_sequencer_operator_shortened == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: operator {{ $labels.operator }} does not {{ if eq $value 0.0 }}vote{{ else }}propose, so its turns are shortened{{ end }}"
          runbook_url: docs/runbook.md#operatormissing
      - alert: OperatorMissesTurns
        expr: |
          sum by (instance, operator) (increase(op_shared_sequencer_rotation_missed_turns_total[10m]))
            / (sum by (instance, operator) (increase(op_shared_sequencer_rotation_missed_turns_total[10m]))
              + sum by (instance, operator) (increase(op_shared_sequencer_rotation_subblocks_total[10m]))) > 0.1
            and sum by (instance, operator) (increase(op_shared_sequencer_rotation_missed_turns_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: operator {{ $labels.operator }} misses {{ $value | humanizePercentage }} of its turns"
          runbook_url: docs/runbook.md#operatormissesturns
      - alert: OwnVotesMissing
        expr: |
          sum by (instance) (increase(op_shared_sequencer_rotation_own_missing_votes_total[10m]))
            / sum by (instance) (increase(op_shared_sequencer_rotation_subblocks_total[10m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the subblocks were committed without this operator's vote"
          runbook_url: docs/runbook.md#ownvotesmissing
      - alert: SubblocksRefused
        expr: increase(op_shared_sequencer_subblocks_refused_total{reason!~"not_ready|history|stopping"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a leader's subblock was rejected ({{ $labels.reason }})"
          runbook_url: docs/runbook.md#subblocksrefused
      - alert: NotReadyToVote
        expr: increase(op_shared_sequencer_subblocks_refused_total{reason=~"not_ready|history"}[10m]) > 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this operator cannot verify subblocks ({{ $labels.reason }})"
          runbook_url: docs/runbook.md#notreadytovote
      - alert: Evidence
        expr: op_shared_sequencer_evidence > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: there is proof that an operator signed or voted twice ({{ $labels.kind }})"
          runbook_url: docs/runbook.md#evidence
      - alert: PeersMissing
        expr: op_shared_sequencer_rotation_peers < op_shared_sequencer_rotation_peers_configured
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} peers are connected, more are configured"
          runbook_url: docs/runbook.md#peersmissing
      - alert: ClockSkew
        expr: abs(avg_over_time(op_shared_sequencer_rotation_clock_offset_seconds[2m])) > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the clock of operator {{ $labels.operator }} is {{ $value | humanizeDuration }} from the others'"
          runbook_url: docs/runbook.md#clockskew
      - alert: ChangePending
        expr: op_shared_sequencer_rotation_pending_changes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} changes of the set wait for approval"
          runbook_url: docs/runbook.md#changepending

  - name: messages
    rules:
      - alert: MessagesInvalidated
        expr: increase(supernode_interop_invalidations_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: op-supernode invalidated a block of chain {{ $labels.chain_id }}"
          runbook_url: docs/runbook.md#messagesinvalidated
      - alert: HistoryIncomplete
        expr: |
          op_shared_sequencer_history_complete == 0
            or op_shared_sequencer_history_behind_blocks > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the message history of chain {{ $labels.chain_id }} is incomplete, so its messages are rejected"
          runbook_url: docs/runbook.md#historyincomplete
      - alert: Failsafe
        expr: op_shared_sequencer_failsafe_enabled == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the failsafe is on, this operator's blocks execute no messages"
          runbook_url: docs/runbook.md#failsafe
      - alert: BundlePoolFull
        expr: |
          op_shared_sequencer_bundlepool_bundles{state="pending"} / on (instance) op_shared_sequencer_bundlepool_pending_limit > 0.9
            or op_shared_sequencer_bundlepool_pending_bytes / on (instance) op_shared_sequencer_bundlepool_pending_bytes_limit > 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the bundle pool is nearly full"
          runbook_url: docs/runbook.md#bundlepoolfull
      - alert: RelayerBalanceLow
        expr: op_shared_sequencer_relayer_balance_ether < 0.1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the relayer has {{ $value }} ETH left on chain {{ $labels.chain_id }}"
          runbook_url: docs/runbook.md#relayerbalancelow
      - alert: SubsidyLow
        expr: op_shared_sequencer_subsidy_left_ratio < 0.5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the budget for the remote calls of chain {{ $labels.chain_id }} is left"
          runbook_url: docs/runbook.md#subsidylow
      - alert: IntentsFail
        expr: |
          sum by (instance, kind) (increase(op_shared_sequencer_sync_attempts_total{outcome!="executed"}[15m])) > 20
            unless sum by (instance, kind) (increase(op_shared_sequencer_sync_attempts_total{outcome="executed"}[15m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: no {{ $labels.kind }} with synchronous calls succeeds in this operator's turns"
          runbook_url: docs/runbook.md#intentsfail

  - name: money
    rules:
      - alert: BondLost
        expr: op_shared_sequencer_registry_bond_ether{own="true", status=~"slashed|leaving"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this operator's bond is {{ $labels.status }}"
          runbook_url: docs/runbook.md#bondlost
      - alert: FundsUnread
        expr: time() - op_shared_sequencer_registry_funds_timestamp_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: bonds and pay were last read {{ $value | humanizeDuration }} ago"
          runbook_url: docs/runbook.md#fundsunread
      - alert: PayUndivided
        expr: op_shared_sequencer_registry_pot_ether > 0.1 and on (instance) op_shared_sequencer_rotation_own_power > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} ETH of pay waits for its distribution"
          runbook_url: docs/runbook.md#payundivided
      - alert: ProverBalanceLow
        expr: op_shared_sequencer_prover_balance_ether < 0.05
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the prover has {{ $value }} ETH left on L1"
          runbook_url: docs/runbook.md#proverbalancelow

  - name: followers
    rules:
      - alert: FollowersMissing
        expr: op_shared_sequencer_rotation_followers < op_shared_sequencer_rotation_followers_configured
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} followers are connected, more are listed"
          runbook_url: docs/runbook.md#followersmissing
      - alert: FollowerInactive
        expr: op_shared_sequencer_chain_active == 0 and op_shared_sequencer_chain_member == 1 and on (instance) op_shared_sequencer_follower == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this follower serves no batcher of chain {{ $labels.chain_id }}"
          runbook_url: docs/runbook.md#followerinactive
      - alert: ChainThrottled
        expr: op_shared_sequencer_throttle_limit_bytes{limit="tx"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the batcher limits transactions of chain {{ $labels.chain_id }} to {{ $value }} bytes"
          runbook_url: docs/runbook.md#chainthrottled
      - alert: ThrottlingLapsed
        expr: op_shared_sequencer_throttle_lapsed == 1 and op_shared_sequencer_chain_member == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: no follower passes on the batcher's limits for chain {{ $labels.chain_id }}"
          runbook_url: docs/runbook.md#throttlinglapsed

  - name: machine
    rules:
      - alert: DiskNearlyFull
        expr: op_shared_sequencer_data_dir_free_bytes / op_shared_sequencer_data_dir_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the disk with the ledger is free"
          runbook_url: docs/runbook.md#disknearlyfull
      - alert: StoreNotPruned
        expr: |
          max by (instance, store) (op_shared_sequencer_store_retention_used_ratio) > 1.25
            or sum by (instance) (increase(supernode_activity_errors_total{error_type="prune"}[3h])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: a store has outgrown its retention: {{ or $labels.store "verified results" }}'
          runbook_url: docs/runbook.md#storenotpruned
      - alert: LedgerSlow
        expr: |
          histogram_quantile(0.9, sum by (instance, le) (rate(op_shared_sequencer_ledger_sync_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one ledger fsync in ten takes longer than {{ $value | humanizeDuration }}"
          runbook_url: docs/runbook.md#ledgerslow
      - alert: LedgerFails
        expr: |
          increase(op_shared_sequencer_ledger_sync_failures_total[1h]) > 0
            or op_shared_sequencer_ledger_broken == 1
            or increase(op_shared_sequencer_bundles_save_failures_total[1h]) > 0
            or sum by (instance) (increase(op_shared_sequencer_ledger_tidy_failures_total[1h])) > 0
            or max by (instance) (op_shared_sequencer_trouble{kind="disk"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: disk writes are failing"
          runbook_url: docs/runbook.md#ledgerfails
      - alert: L1Silent
        expr: op_shared_sequencer_trouble{kind="l1", what!~"head|origin"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: L1 at {{ $labels.what }} does not answer"
          runbook_url: docs/runbook.md#l1silent
      - alert: L1Stalled
        expr: op_shared_sequencer_trouble{kind="l1", what=~"head|origin"} == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the chains get no new L1 origin, and halt when the sequencer drift is used up: status says when"
          runbook_url: docs/runbook.md#l1stalled
      - alert: EndpointFails
        expr: op_shared_sequencer_trouble{kind="endpoint"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the endpoint {{ $labels.what }} is unhealthy, and op-node has failed over"
          runbook_url: docs/runbook.md#endpointfails
      - alert: BeaconFails
        expr: op_shared_sequencer_trouble{kind="beacon"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the beacon API at {{ $labels.what }} serves no blobs, so safe heads wait"
          runbook_url: docs/runbook.md#beaconfails
      - alert: DerivationBehind
        expr: op_shared_sequencer_trouble{kind="derivation"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: derivation of chain {{ $labels.what }} does not keep up with L1"
          runbook_url: docs/runbook.md#derivationbehind
      - alert: OriginsApart
        expr: op_shared_sequencer_trouble{kind="origins"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: chains {{ $labels.what }} have different L1 origins, so bundles over them wait"
          runbook_url: docs/runbook.md#originsapart
      - alert: ClockWrong
        expr: op_shared_sequencer_trouble{kind="clock"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its clock has jumped, or contradicts L1 or the chains ({{ $labels.what }})"
          runbook_url: docs/runbook.md#clockwrong
      - alert: ChainSlow
        expr: op_shared_sequencer_trouble{kind="slow_chain"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the client of chain {{ $labels.what }} is slow, so bundles that need it wait"
          runbook_url: docs/runbook.md#chainslow
      - alert: GasTargetTooHigh
        expr: (op_shared_sequencer_chain_time_limit_gas > 0) < op_shared_sequencer_chain_target_gas
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: blocks of chain {{ $labels.chain_id }} have time for {{ $value | humanize }} gas, which is below its gas target"
          runbook_url: docs/runbook.md#gastargettoohigh
      - alert: ChainAhead
        expr: op_shared_sequencer_trouble{kind="chain_ahead"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: chain {{ $labels.what }} is ahead of the clock, and gets no blocks meanwhile"
          runbook_url: docs/runbook.md#chainahead
      - alert: VerifierInTrouble
        expr: op_shared_sequencer_trouble{kind="verifier"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its verifier of messages has a damaged store, or cannot go on ({{ $labels.what }})"
          runbook_url: docs/runbook.md#verifierintrouble
      - alert: WaitingForSet
        expr: op_shared_sequencer_trouble{kind="hand_over"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: it makes no blocks, as its set may have taken the chains over"
          runbook_url: docs/runbook.md#waitingforset
      - alert: GatewayDown
        expr: op_shared_sequencer_trouble{kind="gateway"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the client behind the gateway of chain {{ $labels.what }} does not answer"
          runbook_url: docs/runbook.md#gatewaydown
      - alert: Overloaded
        expr: op_shared_sequencer_trouble{kind="overload"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses requests to {{ $labels.what }}, so that blocks stay on time"
          runbook_url: docs/runbook.md#overloaded
      - alert: CertificateExpires
        expr: op_shared_sequencer_trouble{kind="certificate"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its TLS certificate expires soon, or its renewal cannot be read"
          runbook_url: docs/runbook.md#certificateexpires
      - alert: RelayWaits
        expr: op_shared_sequencer_trouble{kind="relay"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a message of chain {{ $labels.what }} waits for its relay"
          runbook_url: docs/runbook.md#relaywaits
      - alert: RelayerUnfunded
        expr: op_shared_sequencer_trouble{kind="relayer"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the relayer cannot pay for relays and remote calls on chain {{ $labels.what }}"
          runbook_url: docs/runbook.md#relayerunfunded
      - alert: ExternalChain
        expr: op_shared_sequencer_trouble{kind="external"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: messages of chain {{ $labels.what }} are rejected, because this operator cannot sync it"
          runbook_url: docs/runbook.md#externalchain
      - alert: RegistryUnread
        expr: op_shared_sequencer_trouble{kind="registry"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the operator registry on L1 cannot be read"
          runbook_url: docs/runbook.md#registryunread
      - alert: SnapshotNeeded
        expr: op_shared_sequencer_trouble{kind="behind"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this operator is too far behind, and needs a snapshot"
          runbook_url: docs/runbook.md#snapshotneeded
      - alert: EngineErrors
        expr: sum by (instance, chain_id) (increase(op_shared_sequencer_engine_faults_total[5m])) > 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the engine of chain {{ $labels.chain_id }} fails"
          runbook_url: docs/runbook.md#engineerrors
      - alert: ClientsDiffer
        expr: |
          sum by (instance, chain_id) (increase(op_shared_sequencer_second_client_blocks_total{verdict="invalid"}[1h])) > 0
            or sum by (instance, chain_id) (increase(op_shared_sequencer_engine_faults_total{fault="differs"}[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: two clients execute a block of chain {{ $labels.chain_id }} differently"
          runbook_url: docs/runbook.md#clientsdiffer
      - alert: SigningHeld
        expr: op_shared_sequencer_trouble{kind="signing"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: double-signing protection has stopped this node from signing"
          runbook_url: docs/runbook.md#signingheld
      - alert: SignerAway
        expr: op_shared_sequencer_trouble{kind="signer"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the remote signer of its {{ $labels.what }} does not sign"
          runbook_url: docs/runbook.md#signeraway
      - alert: UnknownUpgrade
        expr: op_shared_sequencer_trouble{kind="upgrade"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node would diverge from a chain, or the chain lose fees, at a hard fork ({{ $labels.what }})"
          runbook_url: docs/runbook.md#unknownupgrade
      - alert: SecondClient
        expr: op_shared_sequencer_trouble{kind="second_client"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the second client of chain {{ $labels.what }} is not validating blocks"
          runbook_url: docs/runbook.md#secondclient
      - alert: EngineSlow
        expr: |
          histogram_quantile(0.9, sum by (instance, rpc, le) (rate(op_shared_sequencer_rpc_client_request_duration_seconds_bucket{method!="engine_sessionFill"}[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one call in ten to {{ $labels.rpc }} takes longer than {{ $value | humanizeDuration }}"
          runbook_url: docs/runbook.md#engineslow
      - alert: ProcessRestarted
        expr: time() - op_shared_sequencer_last_failure_timestamp_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: op-node restarted after a fatal error"
          runbook_url: docs/runbook.md#processrestarted
      - alert: ProcessRestartsOften
        expr: changes(op_shared_sequencer_start_time_seconds[1h]) > 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: op-node was started {{ $value }} times within an hour"
          runbook_url: docs/runbook.md#processrestartsoften
