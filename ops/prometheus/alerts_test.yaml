# What each alert says, and when it does not. `make test-alerts` runs it with promtool.
rule_files:
  - alerts.yaml
evaluation_interval: 15s
tests:
  - name: Unhealthy
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_healthy{instance="a:7300", job="op-node"}', values: '1x4 0x4 1x10 0x60'}
    alert_rule_test:
      - {eval_time: 2m15s, alertname: Unhealthy, exp_alerts: []}
      - eval_time: 8m
        alertname: Unhealthy
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: the node is not healthy: status names its problems'
              runbook_url: docs/runbook.md#unhealthy
  - name: NoSlots
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_last_slot_timestamp_seconds{instance="a:7300", job="op-node"}', values: '0+15x20 300+0x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: NoSlots, exp_alerts: []}
      - eval_time: 8m
        alertname: NoSlots
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: no slot was sealed for 3m 0s'
              runbook_url: docs/runbook.md#noslots
  - name: OpNodeDown
    interval: 15s
    input_series:
      - {series: 'up{instance="a:7300", job="op-node"}', values: '1x20 0x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: OpNodeDown, exp_alerts: []}
      - eval_time: 8m
        alertname: OpNodeDown
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: op-node is down or unreachable'
              runbook_url: docs/runbook.md#opnodedown
  - name: SlotsLate
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_slot_late_seconds_bucket{instance="a:7300", job="op-node", le="1"}', values: '0+8x80'}
      - {series: 'op_shared_sequencer_slot_late_seconds_bucket{instance="a:7300", job="op-node", le="2"}', values: '0+15x80'}
      - {series: 'op_shared_sequencer_slot_late_seconds_bucket{instance="a:7300", job="op-node", le="+Inf"}', values: '0+15x80'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SlotsLate, exp_alerts: []}
      - eval_time: 19m
        alertname: SlotsLate
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: one slot in ten is delivered more than 1.786s after its timestamp'
              runbook_url: docs/runbook.md#slotslate
  - name: SlotsFail
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_slots_failed_total{instance="a:7300", job="op-node", reason="engine"}', values: '0x40 1+1x40'}
      - {series: 'op_shared_sequencer_slots_failed_total{instance="a:7300", job="op-node", reason="aborted"}', values: '0+5x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SlotsFail, exp_alerts: []}
      - eval_time: 15m
        alertname: SlotsFail
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", reason: "engine"}
            exp_annotations:
              summary: 'a:7300: this operator fails to propose (engine)'
              runbook_url: docs/runbook.md#slotsfail
  - name: ChainLeftOut
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_left_out{instance="a:7300", job="op-node", chain_id="901"}', values: '0x40 1x40'}
      - {series: 'op_shared_sequencer_chain_left_out{instance="a:7300", job="op-node", chain_id="902"}', values: '0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ChainLeftOut, exp_alerts: []}
      - eval_time: 12m
        alertname: ChainLeftOut
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: slots are being built without chain 901'
              runbook_url: docs/runbook.md#chainleftout
  - name: ChainLag
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_block_timestamp_seconds{instance="a:7300", job="op-node", chain_id="901", level="unsafe"}', values: '0+15x20 300x60'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", job="op-node", chain_id="901"}', values: '1x80'}
      - {series: 'op_shared_sequencer_chain_block_timestamp_seconds{instance="a:7300", job="op-node", chain_id="902", level="unsafe"}', values: '0x80'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", job="op-node", chain_id="902"}', values: '0x80'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ChainLag, exp_alerts: []}
      - eval_time: 8m
        alertname: ChainLag
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "901", level: "unsafe"}
            exp_annotations:
              summary: 'a:7300: the head of chain 901 is 3m 0s old'
              runbook_url: docs/runbook.md#chainlag
  - name: SafeHeadLag
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_block_timestamp_seconds{instance="a:7300", job="op-node", chain_id="901", level="safe"}', values: '0x400'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", job="op-node", chain_id="901"}', values: '1x400'}
    alert_rule_test:
      - {eval_time: 50m, alertname: SafeHeadLag, exp_alerts: []}
      - eval_time: 70m
        alertname: SafeHeadLag
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901", level: "safe"}
            exp_annotations:
              summary: 'a:7300: the safe head of chain 901 is 1h 10m 0s old'
              runbook_url: docs/runbook.md#safeheadlag
  - name: BatchesOverdue
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_sequencing_window_used_ratio{instance="a:7300", job="op-node", chain_id="901"}', values: '0.2x20 0.3x20'}
      - {series: 'op_shared_sequencer_chain_batches_overdue{instance="a:7300", job="op-node", chain_id="901"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: BatchesOverdue, exp_alerts: []}
      - eval_time: 8m
        alertname: BatchesOverdue
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: chain 901 has posted no batch for 30% of the sequencing window, and its cross-chain work has stopped'
              runbook_url: docs/runbook.md#batchesoverdue
  - name: BlocksDelayed
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_blocks_delayed_total{instance="a:7300", job="op-node", chain_id="901", cause="run"}', values: '0x40 1+1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: BlocksDelayed, exp_alerts: []}
      - eval_time: 15m
        alertname: BlocksDelayed
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", chain_id: "901", cause: "run"}
            exp_annotations:
              summary: 'a:7300: chain 901 receives agreed blocks late (run)'
              runbook_url: docs/runbook.md#blocksdelayed
  - name: BlocksTakenBack
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_blocks_taken_back_total{instance="a:7300", job="op-node", chain_id="901"}', values: '0x40 4x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BlocksTakenBack, exp_alerts: []}
      - eval_time: 15m
        alertname: BlocksTakenBack
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: 4 agreed blocks of chain 901 were reorged'
              runbook_url: docs/runbook.md#blockstakenback
  - name: L1Contradicts
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_contradicted_blocks{instance="a:7300", job="op-node", chain_id="901"}', values: '0x40 7x40'}
      - {series: 'op_shared_sequencer_chain_split_bundles{instance="a:7300", job="op-node", chain_id="901"}', values: '0x40 2x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: L1Contradicts, exp_alerts: []}
      - eval_time: 11m
        alertname: L1Contradicts
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: L1 contradicts agreed blocks of chain 901, and has split 2 bundles: status and audit name them'
              runbook_url: docs/runbook.md#l1contradicts
  - name: FaultProofsAtRisk
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_fault_proofs_at_risk{instance="a:7300", job="op-node", chain_id="901", kind="history"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: FaultProofsAtRisk, exp_alerts: []}
      - eval_time: 6m
        alertname: FaultProofsAtRisk
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "901", kind: "history"}
            exp_annotations:
              summary: 'a:7300: fault proofs or withdrawals of chain 901 are at risk (history): status has the way out'
              runbook_url: docs/runbook.md#faultproofsatrisk
  - name: QuorumLost
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_quorum_lost{instance="a:7300", job="op-node"}', values: '0x40 1x40'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="w"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", job="op-node", operator="w"}', values: '1x40 0x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorumLost, exp_alerts: []}
      - eval_time: 11m
        alertname: QuorumLost
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: the quorum is lost, and the set is halted'
              runbook_url: docs/runbook.md#quorumlost
      - {eval_time: 13m, alertname: QuorumAtRisk, exp_alerts: []}
      - eval_time: 13m
        alertname: OperatorMissing
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", operator: "w"}
            exp_annotations:
              summary: 'a:7300: operator w does not vote'
              runbook_url: docs/runbook.md#operatormissing
  - name: OperatorRemoved
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_removed{instance="a:7300", job="op-node"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: OperatorRemoved, exp_alerts: []}
      - eval_time: 11m
        alertname: OperatorRemoved
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: this operator was removed from the set'
              runbook_url: docs/runbook.md#operatorremoved
  - name: QuorumAtRisk
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="w"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="x"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="y"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="z"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", job="op-node", operator="w"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", job="op-node", operator="x"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", job="op-node", operator="y"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", job="op-node", operator="z"}', values: '1x40 0x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorumAtRisk, exp_alerts: []}
      - eval_time: 13m
        alertname: QuorumAtRisk
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: one more operator failure halts the set'
              runbook_url: docs/runbook.md#quorumatrisk
  - name: BondLost
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_registry_bond_ether{instance="a:7300", operator="w", own="true", status="active"}', values: '32x9 stale'}
      - {series: 'op_shared_sequencer_registry_bond_ether{instance="a:7300", operator="x", own="false", status="slashed"}', values: '0x40'}
      - {series: 'op_shared_sequencer_registry_bond_ether{instance="a:7300", operator="w", own="true", status="slashed"}', values: '_x10 0x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: BondLost, exp_alerts: []}
      - eval_time: 12m
        alertname: BondLost
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7300", operator: w, own: "true", status: slashed}
            exp_annotations:
              summary: "a:7300: this operator's bond is slashed"
              runbook_url: docs/runbook.md#bondlost
  - name: FundsUnread
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_registry_funds_timestamp_seconds{instance="a:7300"}', values: '0+60x10 600x30'}
    alert_rule_test:
      - {eval_time: 24m, alertname: FundsUnread, exp_alerts: []}
      - eval_time: 30m
        alertname: FundsUnread
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300"}
            exp_annotations:
              summary: "a:7300: bonds and pay were last read 20m 0s ago"
              runbook_url: docs/runbook.md#fundsunread
  - name: PayUndivided
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_registry_pot_ether{instance="a:7300"}', values: '2x1500'}
      - {series: 'op_shared_sequencer_rotation_own_power{instance="a:7300"}', values: '1x1500'}
    alert_rule_test:
      - {eval_time: 23h, alertname: PayUndivided, exp_alerts: []}
      - eval_time: 1441m
        alertname: PayUndivided
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300"}
            exp_annotations:
              summary: "a:7300: 2 ETH of pay waits for its distribution"
              runbook_url: docs/runbook.md#payundivided
  - name: ProverBalanceLow
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_prover_balance_ether{instance="a:7300"}', values: '0.05x10 0.01x10'}
    alert_rule_test:
      - {eval_time: 9m, alertname: ProverBalanceLow, exp_alerts: []}
      - eval_time: 12m
        alertname: ProverBalanceLow
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300"}
            exp_annotations:
              summary: "a:7300: the prover has 0.01 ETH left on L1"
              runbook_url: docs/runbook.md#proverbalancelow
  - name: FollowersMissing
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_rotation_followers{instance="a:7300"}', values: '2x10 1x30'}
      - {series: 'op_shared_sequencer_rotation_followers_configured{instance="a:7300"}', values: '2x40'}
    alert_rule_test:
      - {eval_time: 19m, alertname: FollowersMissing, exp_alerts: []}
      - eval_time: 23m
        alertname: FollowersMissing
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300"}
            exp_annotations:
              summary: "a:7300: 1 followers are connected, more are listed"
              runbook_url: docs/runbook.md#followersmissing
  - name: FollowerInactive
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_chain_active{instance="a:7300", chain_id="901"}', values: '1x10 0x30'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", chain_id="901"}', values: '1x40'}
      - {series: 'op_shared_sequencer_chain_active{instance="a:7300", chain_id="902"}', values: '0x40'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", chain_id="902"}', values: '0x40'}
      - {series: 'op_shared_sequencer_follower{instance="a:7300"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 12m, alertname: FollowerInactive, exp_alerts: []}
      - eval_time: 15m
        alertname: FollowerInactive
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7300", chain_id: "901"}
            exp_annotations:
              summary: "a:7300: this follower serves no batcher of chain 901"
              runbook_url: docs/runbook.md#followerinactive
  - name: ChainThrottled
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_throttle_limit_bytes{instance="a:7300", chain_id="901", limit="tx", source="follower"}', values: '0x10 150x30'}
      - {series: 'op_shared_sequencer_throttle_limit_bytes{instance="a:7300", chain_id="901", limit="block", source="follower"}', values: '130000x40'}
    alert_rule_test:
      - {eval_time: 24m, alertname: ChainThrottled, exp_alerts: []}
      - eval_time: 28m
        alertname: ChainThrottled
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300", chain_id: "901", limit: tx, source: follower}
            exp_annotations:
              summary: "a:7300: the batcher limits transactions of chain 901 to 150 bytes"
              runbook_url: docs/runbook.md#chainthrottled
  - name: ThrottlingLapsed
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_throttle_lapsed{instance="a:7300", chain_id="901"}', values: '0x10 1x30'}
      - {series: 'op_shared_sequencer_chain_member{instance="a:7300", chain_id="901"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ThrottlingLapsed, exp_alerts: []}
      - eval_time: 18m
        alertname: ThrottlingLapsed
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300", chain_id: "901"}
            exp_annotations:
              summary: "a:7300: no follower passes on the batcher's limits for chain 901"
              runbook_url: docs/runbook.md#throttlinglapsed
  - name: IntentsFail
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_sync_attempts_total{instance="a:7300", kind="intent", outcome="failed"}', values: '0+5x40'}
      - {series: 'op_shared_sequencer_sync_attempts_total{instance="a:7300", kind="intent", outcome="executed"}', values: '0+1x10 10x30'}
    alert_rule_test:
      - {eval_time: 20m, alertname: IntentsFail, exp_alerts: []}
      - eval_time: 35m
        alertname: IntentsFail
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7300", kind: intent}
            exp_annotations:
              summary: "a:7300: no intent with synchronous calls succeeds in this operator's turns"
              runbook_url: docs/runbook.md#intentsfail
  - name: QuorumAtRisk does not count the missing operator twice
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="t"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="t"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="u"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="u"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="v"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="v"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="w"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="w"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="x"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="x"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="y"}', values: '4x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="y"}', values: '1x9'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", operator="z"}', values: '5x9'}
      - {series: 'op_shared_sequencer_operator_votes{instance="a:7300", operator="z"}', values: '0x9'}
    alert_rule_test:
      - {eval_time: 5m, alertname: QuorumAtRisk, exp_alerts: []}
  - name: OperatorMissing
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="w"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="x"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="y"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_power{instance="a:7300", job="op-node", operator="z"}', values: '1x80'}
      - {series: 'op_shared_sequencer_operator_shortened{instance="a:7300", job="op-node", operator="w"}', values: '0x40 0x40'}
      - {series: 'op_shared_sequencer_operator_shortened{instance="a:7300", job="op-node", operator="x"}', values: '0x40 0x40'}
      - {series: 'op_shared_sequencer_operator_shortened{instance="a:7300", job="op-node", operator="y"}', values: '0x40 0x40'}
      - {series: 'op_shared_sequencer_operator_shortened{instance="a:7300", job="op-node", operator="z"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: OperatorMissing, exp_alerts: []}
      - eval_time: 13m
        alertname: OperatorMissing
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", operator: "z"}
            exp_annotations:
              summary: 'a:7300: operator z does not propose, so its turns are shortened'
              runbook_url: docs/runbook.md#operatormissing
  - name: OperatorMissesTurns
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_missed_turns_total{instance="a:7300", job="op-node", operator="z"}', values: '0x40 1+1x40'}
      - {series: 'op_shared_sequencer_rotation_subblocks_total{instance="a:7300", job="op-node", operator="z"}', values: '0+3x80'}
      - {series: 'op_shared_sequencer_rotation_subblocks_total{instance="a:7300", job="op-node", operator="w"}', values: '0+4x80'}
      - {series: 'op_shared_sequencer_rotation_missed_turns_total{instance="a:7300", job="op-node", operator="w"}', values: '0x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: OperatorMissesTurns, exp_alerts: []}
      - eval_time: 20m
        alertname: OperatorMissesTurns
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", operator: "z"}
            exp_annotations:
              summary: 'a:7300: operator z misses 25% of its turns'
              runbook_url: docs/runbook.md#operatormissesturns
  - name: OwnVotesMissing
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_own_missing_votes_total{instance="a:7300", job="op-node"}', values: '0x20 13+13x60'}
      - {series: 'op_shared_sequencer_rotation_subblocks_total{instance="a:7300", job="op-node", operator="w"}', values: '0+8x80'}
      - {series: 'op_shared_sequencer_rotation_subblocks_total{instance="a:7300", job="op-node", operator="z"}', values: '0+7x80'}
    alert_rule_test:
      - {eval_time: 5m, alertname: OwnVotesMissing, exp_alerts: []}
      - eval_time: 20m
        alertname: OwnVotesMissing
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: 86.67% of the subblocks were committed without this operator''s vote'
              runbook_url: docs/runbook.md#ownvotesmissing
  - name: SubblocksRefused
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_subblocks_refused_total{instance="a:7300", job="op-node", reason="message"}', values: '0x40 1x40'}
      - {series: 'op_shared_sequencer_subblocks_refused_total{instance="a:7300", job="op-node", reason="not_ready"}', values: '0+1x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: SubblocksRefused, exp_alerts: []}
      - eval_time: 12m
        alertname: SubblocksRefused
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", reason: "message"}
            exp_annotations:
              summary: 'a:7300: a leader''s subblock was rejected (message)'
              runbook_url: docs/runbook.md#subblocksrefused
  - name: NotReadyToVote
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_subblocks_refused_total{instance="a:7300", job="op-node", reason="not_ready"}', values: '0x40 5+5x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: NotReadyToVote, exp_alerts: []}
      - eval_time: 18m
        alertname: NotReadyToVote
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", reason: "not_ready"}
            exp_annotations:
              summary: 'a:7300: this operator cannot verify subblocks (not_ready)'
              runbook_url: docs/runbook.md#notreadytovote
  - name: Evidence
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_evidence{instance="a:7300", job="op-node", kind="subblocks"}', values: '0x40 1x40'}
      - {series: 'op_shared_sequencer_evidence{instance="a:7300", job="op-node", kind="votes"}', values: '0x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: Evidence, exp_alerts: []}
      - eval_time: 12m
        alertname: Evidence
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "subblocks"}
            exp_annotations:
              summary: 'a:7300: there is proof that an operator signed or voted twice (subblocks)'
              runbook_url: docs/runbook.md#evidence
  - name: PeersMissing
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_peers{instance="a:7300", job="op-node"}', values: '3x20 2x60'}
      - {series: 'op_shared_sequencer_rotation_peers_configured{instance="a:7300", job="op-node"}', values: '3x80'}
    alert_rule_test:
      - {eval_time: 6m, alertname: PeersMissing, exp_alerts: []}
      - eval_time: 12m
        alertname: PeersMissing
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: 2 peers are connected, more are configured'
              runbook_url: docs/runbook.md#peersmissing
  - name: ClockSkew
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_clock_offset_seconds{instance="a:7300", job="op-node", operator="z"}', values: '0x20 -0.5x60'}
      - {series: 'op_shared_sequencer_rotation_clock_offset_seconds{instance="a:7300", job="op-node", operator="w"}', values: '0.02x80'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ClockSkew, exp_alerts: []}
      - eval_time: 12m
        alertname: ClockSkew
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", operator: "z"}
            exp_annotations:
              summary: 'a:7300: the clock of operator z is 500ms from the others'''
              runbook_url: docs/runbook.md#clockskew
  - name: ChangePending
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rotation_pending_changes{instance="a:7300", job="op-node"}', values: '0x20 1x400'}
    alert_rule_test:
      - {eval_time: 50m, alertname: ChangePending, exp_alerts: []}
      - eval_time: 70m
        alertname: ChangePending
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: 1 changes of the set wait for approval'
              runbook_url: docs/runbook.md#changepending
  - name: MessagesInvalidated
    interval: 15s
    input_series:
      - {series: 'supernode_interop_invalidations_total{instance="a:7300", job="op-node", chain_id="902"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: MessagesInvalidated, exp_alerts: []}
      - eval_time: 12m
        alertname: MessagesInvalidated
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", chain_id: "902"}
            exp_annotations:
              summary: 'a:7300: op-supernode invalidated a block of chain 902'
              runbook_url: docs/runbook.md#messagesinvalidated
  - name: HistoryIncomplete
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_history_complete{instance="a:7300", job="op-node", chain_id="901"}', values: '1x40 0x40'}
      - {series: 'op_shared_sequencer_history_behind_blocks{instance="a:7300", job="op-node", chain_id="901"}', values: '1x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: HistoryIncomplete, exp_alerts: []}
      - eval_time: 13m
        alertname: HistoryIncomplete
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: the message history of chain 901 is incomplete, so its messages are rejected'
              runbook_url: docs/runbook.md#historyincomplete
  - name: Failsafe
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_failsafe_enabled{instance="a:7300", job="op-node"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: Failsafe, exp_alerts: []}
      - eval_time: 12m
        alertname: Failsafe
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: the failsafe is on, this operator''s blocks execute no messages'
              runbook_url: docs/runbook.md#failsafe
  - name: BundlePoolFull
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_bundlepool_bundles{instance="a:7300", job="op-node", state="pending"}', values: '100x40 4000x40'}
      - {series: 'op_shared_sequencer_bundlepool_pending_limit{instance="a:7300", job="op-node"}', values: '4096x80'}
      - {series: 'op_shared_sequencer_bundlepool_pending_bytes{instance="a:7300", job="op-node"}', values: '100x80'}
      - {series: 'op_shared_sequencer_bundlepool_pending_bytes_limit{instance="a:7300", job="op-node"}', values: '1000x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BundlePoolFull, exp_alerts: []}
      - eval_time: 13m
        alertname: BundlePoolFull
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: the bundle pool is nearly full'
              runbook_url: docs/runbook.md#bundlepoolfull
  - name: SubsidyLow
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_subsidy_left_ratio{instance="a:7300", job="op-node", chain_id="901"}', values: '0.5x40 0.4x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: SubsidyLow, exp_alerts: []}
      - eval_time: 12m
        alertname: SubsidyLow
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: 40% of the budget for the remote calls of chain 901 is left'
              runbook_url: docs/runbook.md#subsidylow
  - name: RelayerBalanceLow
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_relayer_balance_ether{instance="a:7300", job="op-node", chain_id="901"}', values: '1x40 0.05x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: RelayerBalanceLow, exp_alerts: []}
      - eval_time: 12m
        alertname: RelayerBalanceLow
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: the relayer has 0.05 ETH left on chain 901'
              runbook_url: docs/runbook.md#relayerbalancelow
  - name: DiskNearlyFull
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_data_dir_free_bytes{instance="a:7300", job="op-node"}', values: '50x20 5x60'}
      - {series: 'op_shared_sequencer_data_dir_size_bytes{instance="a:7300", job="op-node"}', values: '100x80'}
    alert_rule_test:
      - {eval_time: 4m, alertname: DiskNearlyFull, exp_alerts: []}
      - eval_time: 12m
        alertname: DiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: 5% of the disk with the ledger is free'
              runbook_url: docs/runbook.md#disknearlyfull
  - name: StoreNotPruned
    interval: 1m
    input_series:
      - {series: 'op_shared_sequencer_store_retention_used_ratio{instance="a:7300", job="op-node", store="ledger"}', values: '1x10 1.3x80'}
      - {series: 'op_shared_sequencer_store_retention_used_ratio{instance="a:7300", job="op-node", store="messages"}', values: '1x90'}
      - {series: 'supernode_activity_errors_total{instance="a:7300", job="op-node", activity="interop", error_type="prune"}', values: '1x10 2x80'}
    alert_rule_test:
      - {eval_time: 65m, alertname: StoreNotPruned, exp_alerts: []}
      - eval_time: 80m
        alertname: StoreNotPruned
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", store: "ledger"}
            exp_annotations:
              summary: 'a:7300: a store has outgrown its retention: ledger'
              runbook_url: docs/runbook.md#storenotpruned
          - exp_labels: {severity: "warning", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: a store has outgrown its retention: verified results'
              runbook_url: docs/runbook.md#storenotpruned
  - name: LedgerSlow
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_ledger_sync_seconds_bucket{instance="a:7300", job="op-node", le="0.1"}', values: '0+8x80'}
      - {series: 'op_shared_sequencer_ledger_sync_seconds_bucket{instance="a:7300", job="op-node", le="0.2"}', values: '0+15x80'}
      - {series: 'op_shared_sequencer_ledger_sync_seconds_bucket{instance="a:7300", job="op-node", le="+Inf"}', values: '0+15x80'}
    alert_rule_test:
      - {eval_time: 3m, alertname: LedgerSlow, exp_alerts: []}
      - eval_time: 12m
        alertname: LedgerSlow
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: one ledger fsync in ten takes longer than 178.6ms'
              runbook_url: docs/runbook.md#ledgerslow
  - name: LedgerFails
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_ledger_sync_failures_total{instance="a:7300", job="op-node"}', values: '0x80'}
      - {series: 'op_shared_sequencer_ledger_broken{instance="a:7300", job="op-node"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: LedgerFails, exp_alerts: []}
      - eval_time: 12m
        alertname: LedgerFails
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: disk writes are failing'
              runbook_url: docs/runbook.md#ledgerfails
  - name: LedgerFails, a disk that cannot be written
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="disk", what="messages"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: LedgerFails, exp_alerts: []}
      - eval_time: 12m
        alertname: LedgerFails
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300"}
            exp_annotations:
              summary: 'a:7300: disk writes are failing'
              runbook_url: docs/runbook.md#ledgerfails
  - name: L1Silent
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="l1", what="l1:8545"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: L1Silent, exp_alerts: []}
      - eval_time: 12m
        alertname: L1Silent
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "l1", what: "l1:8545"}
            exp_annotations:
              summary: 'a:7300: L1 at l1:8545 does not answer'
              runbook_url: docs/runbook.md#l1silent
  - name: L1Stalled
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="l1", what="head"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 12m30s, alertname: L1Stalled, exp_alerts: []}
      - {eval_time: 15m, alertname: L1Silent, exp_alerts: []}
      - eval_time: 15m
        alertname: L1Stalled
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "l1", what: "head"}
            exp_annotations:
              summary: 'a:7300: the chains get no new L1 origin, and halt when the sequencer drift is used up: status says when'
              runbook_url: docs/runbook.md#l1stalled
  - name: EndpointFails
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="endpoint", what="--l1 l1:8545"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: EndpointFails, exp_alerts: []}
      - eval_time: 17m
        alertname: EndpointFails
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "endpoint", what: "--l1 l1:8545"}
            exp_annotations:
              summary: 'a:7300: the endpoint --l1 l1:8545 is unhealthy, and op-node has failed over'
              runbook_url: docs/runbook.md#endpointfails
  - name: BeaconFails
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="beacon", what="beacon:5052"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: BeaconFails, exp_alerts: []}
      - eval_time: 17m
        alertname: BeaconFails
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "beacon", what: "beacon:5052"}
            exp_annotations:
              summary: 'a:7300: the beacon API at beacon:5052 serves no blobs, so safe heads wait'
              runbook_url: docs/runbook.md#beaconfails
  - name: DerivationBehind
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="derivation", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: DerivationBehind, exp_alerts: []}
      - eval_time: 17m
        alertname: DerivationBehind
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "derivation", what: "901"}
            exp_annotations:
              summary: 'a:7300: derivation of chain 901 does not keep up with L1'
              runbook_url: docs/runbook.md#derivationbehind
  - name: OriginsApart
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="origins", what="901,902"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 19m30s, alertname: OriginsApart, exp_alerts: []}
      - eval_time: 22m
        alertname: OriginsApart
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "origins", what: "901,902"}
            exp_annotations:
              summary: 'a:7300: chains 901,902 have different L1 origins, so bundles over them wait'
              runbook_url: docs/runbook.md#originsapart
  - name: ClockWrong
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="clock", what="step"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 11m30s, alertname: ClockWrong, exp_alerts: []}
      - eval_time: 14m
        alertname: ClockWrong
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "clock", what: "step"}
            exp_annotations:
              summary: 'a:7300: its clock has jumped, or contradicts L1 or the chains (step)'
              runbook_url: docs/runbook.md#clockwrong
  - name: ChainSlow
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="slow_chain", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: ChainSlow, exp_alerts: []}
      - eval_time: 13m
        alertname: ChainSlow
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "slow_chain", what: "901"}
            exp_annotations:
              summary: 'a:7300: the client of chain 901 is slow, so bundles that need it wait'
              runbook_url: docs/runbook.md#chainslow
  - name: ChainAhead
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="chain_ahead", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: ChainAhead, exp_alerts: []}
      - eval_time: 13m
        alertname: ChainAhead
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "chain_ahead", what: "901"}
            exp_annotations:
              summary: 'a:7300: chain 901 is ahead of the clock, and gets no blocks meanwhile'
              runbook_url: docs/runbook.md#chainahead
  - name: VerifierInTrouble
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="verifier", what="index 901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: VerifierInTrouble, exp_alerts: []}
      - eval_time: 13m
        alertname: VerifierInTrouble
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "verifier", what: "index 901"}
            exp_annotations:
              summary: 'a:7300: its verifier of messages has a damaged store, or cannot go on (index 901)'
              runbook_url: docs/runbook.md#verifierintrouble
  - name: WaitingForSet
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="hand_over"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: WaitingForSet, exp_alerts: []}
      - eval_time: 13m
        alertname: WaitingForSet
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "hand_over"}
            exp_annotations:
              summary: 'a:7300: it makes no blocks, as its set may have taken the chains over'
              runbook_url: docs/runbook.md#waitingforset
  - name: GatewayDown
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="gateway", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: GatewayDown, exp_alerts: []}
      - eval_time: 13m
        alertname: GatewayDown
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "gateway", what: "901"}
            exp_annotations:
              summary: 'a:7300: the client behind the gateway of chain 901 does not answer'
              runbook_url: docs/runbook.md#gatewaydown
  - name: Overloaded
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="overload", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: Overloaded, exp_alerts: []}
      - eval_time: 13m
        alertname: Overloaded
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "overload", what: "901"}
            exp_annotations:
              summary: 'a:7300 refuses requests to 901, so that blocks stay on time'
              runbook_url: docs/runbook.md#overloaded
  - name: CertificateExpires
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="certificate", what="tls"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: CertificateExpires, exp_alerts: []}
      - eval_time: 13m
        alertname: CertificateExpires
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "certificate", what: "tls"}
            exp_annotations:
              summary: 'a:7300: its TLS certificate expires soon, or its renewal cannot be read'
              runbook_url: docs/runbook.md#certificateexpires
  - name: RelayWaits
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="relay", what="901"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: RelayWaits, exp_alerts: []}
      - eval_time: 17m
        alertname: RelayWaits
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "relay", what: "901"}
            exp_annotations:
              summary: 'a:7300: a message of chain 901 waits for its relay'
              runbook_url: docs/runbook.md#relaywaits
  - name: RelayerUnfunded
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="relayer", what="902"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: RelayerUnfunded, exp_alerts: []}
      - eval_time: 13m
        alertname: RelayerUnfunded
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "relayer", what: "902"}
            exp_annotations:
              summary: 'a:7300: the relayer cannot pay for relays and remote calls on chain 902'
              runbook_url: docs/runbook.md#relayerunfunded
  - name: ExternalChain
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="external", what="10"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 14m30s, alertname: ExternalChain, exp_alerts: []}
      - eval_time: 17m
        alertname: ExternalChain
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "external", what: "10"}
            exp_annotations:
              summary: 'a:7300: messages of chain 10 are rejected, because this operator cannot sync it'
              runbook_url: docs/runbook.md#externalchain
  - name: RegistryUnread
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="registry"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 19m30s, alertname: RegistryUnread, exp_alerts: []}
      - eval_time: 22m
        alertname: RegistryUnread
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "registry"}
            exp_annotations:
              summary: 'a:7300: the operator registry on L1 cannot be read'
              runbook_url: docs/runbook.md#registryunread
  - name: SnapshotNeeded
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="behind"}', values: '_x40 1x60'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: SnapshotNeeded, exp_alerts: []}
      - eval_time: 13m
        alertname: SnapshotNeeded
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "behind"}
            exp_annotations:
              summary: 'a:7300: this operator is too far behind, and needs a snapshot'
              runbook_url: docs/runbook.md#snapshotneeded
  - name: EngineErrors
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_engine_faults_total{instance="a:7300", job="op-node", chain_id="901", fault="unavailable"}', values: '0x40 1+1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: EngineErrors, exp_alerts: []}
      - eval_time: 14m
        alertname: EngineErrors
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: the engine of chain 901 fails'
              runbook_url: docs/runbook.md#engineerrors
  - name: ClientsDiffer
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_second_client_blocks_total{instance="a:7300", job="op-node", chain_id="901", verdict="valid"}', values: '0+1x80'}
      - {series: 'op_shared_sequencer_second_client_blocks_total{instance="a:7300", job="op-node", chain_id="901", verdict="invalid"}', values: '0x40 1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ClientsDiffer, exp_alerts: []}
      - eval_time: 12m
        alertname: ClientsDiffer
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: two clients execute a block of chain 901 differently'
              runbook_url: docs/runbook.md#clientsdiffer
  - name: SigningHeld
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="signing"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: SigningHeld, exp_alerts: []}
      - eval_time: 11m
        alertname: SigningHeld
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "signing"}
            exp_annotations:
              summary: 'a:7300: double-signing protection has stopped this node from signing'
              runbook_url: docs/runbook.md#signingheld
  - name: SignerAway
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="signer", what="operator key"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: SignerAway, exp_alerts: []}
      - eval_time: 12m
        alertname: SignerAway
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node", kind: "signer", what: "operator key"}
            exp_annotations:
              summary: 'a:7300: the remote signer of its operator key does not sign'
              runbook_url: docs/runbook.md#signeraway
  - name: UnknownUpgrade
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="upgrade", what="client of 901"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 14m, alertname: UnknownUpgrade, exp_alerts: []}
      - eval_time: 16m
        alertname: UnknownUpgrade
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "upgrade", what: "client of 901"}
            exp_annotations:
              summary: 'a:7300: this node would diverge from a chain, or the chain lose fees, at a hard fork (client of 901)'
              runbook_url: docs/runbook.md#unknownupgrade
  - name: SecondClient
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_trouble{instance="a:7300", job="op-node", kind="second_client", what="901"}', values: '_x40 1x40'}
    alert_rule_test:
      - {eval_time: 14m, alertname: SecondClient, exp_alerts: []}
      - eval_time: 16m
        alertname: SecondClient
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", kind: "second_client", what: "901"}
            exp_annotations:
              summary: 'a:7300: the second client of chain 901 is not validating blocks'
              runbook_url: docs/runbook.md#secondclient
  - name: GasTargetTooHigh
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_chain_time_limit_gas{instance="a:7300", job="op-node", chain_id="901"}', values: '0x8 30000000x72'}
      - {series: 'op_shared_sequencer_chain_target_gas{instance="a:7300", job="op-node", chain_id="901"}', values: '80000000x80'}
      - {series: 'op_shared_sequencer_chain_time_limit_gas{instance="a:7300", job="op-node", chain_id="902"}', values: '30000000x80'}
      - {series: 'op_shared_sequencer_chain_target_gas{instance="a:7300", job="op-node", chain_id="902"}', values: '10000000x80'}
      - {series: 'op_shared_sequencer_chain_time_limit_gas{instance="a:7300", job="op-node", chain_id="903"}', values: '0x80'}
      - {series: 'op_shared_sequencer_chain_target_gas{instance="a:7300", job="op-node", chain_id="903"}', values: '80000000x80'}
    alert_rule_test:
      - {eval_time: 6m, alertname: GasTargetTooHigh, exp_alerts: []}
      - eval_time: 12m
        alertname: GasTargetTooHigh
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node", chain_id: "901"}
            exp_annotations:
              summary: 'a:7300: blocks of chain 901 have time for 30M gas, which is below its gas target'
              runbook_url: docs/runbook.md#gastargettoohigh
  - name: EngineSlow
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_rpc_client_request_duration_seconds_bucket{instance="a:7300", job="op-node", rpc="engine-901", method="engine_sessionSeal", le="0.25"}', values: '0+8x80'}
      - {series: 'op_shared_sequencer_rpc_client_request_duration_seconds_bucket{instance="a:7300", job="op-node", rpc="engine-901", method="engine_sessionSeal", le="0.5"}', values: '0+15x80'}
      - {series: 'op_shared_sequencer_rpc_client_request_duration_seconds_bucket{instance="a:7300", job="op-node", rpc="engine-901", method="engine_sessionSeal", le="+Inf"}', values: '0+15x80'}
      - {series: 'op_shared_sequencer_rpc_client_request_duration_seconds_bucket{instance="a:7300", job="op-node", rpc="engine-901", method="engine_sessionFill", le="0.25"}', values: '0x80'}
      - {series: 'op_shared_sequencer_rpc_client_request_duration_seconds_bucket{instance="a:7300", job="op-node", rpc="engine-901", method="engine_sessionFill", le="+Inf"}', values: '0+15x80'}
    alert_rule_test:
      - {eval_time: 3m, alertname: EngineSlow, exp_alerts: []}
      - eval_time: 12m
        alertname: EngineSlow
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", rpc: "engine-901"}
            exp_annotations:
              summary: 'a:7300: one call in ten to engine-901 takes longer than 446.4ms'
              runbook_url: docs/runbook.md#engineslow
  - name: ProcessRestarted
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_last_failure_timestamp_seconds{instance="a:7300", job="op-node"}', values: '-9000x40 600x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: ProcessRestarted, exp_alerts: []}
      - eval_time: 12m
        alertname: ProcessRestarted
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: op-node restarted after a fatal error'
              runbook_url: docs/runbook.md#processrestarted
  - name: ProcessRestartsOften
    interval: 15s
    input_series:
      - {series: 'op_shared_sequencer_start_time_seconds{instance="a:7300", job="op-node"}', values: '0x20 1x5 2x5 3x5 4x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ProcessRestartsOften, exp_alerts: []}
      - eval_time: 12m
        alertname: ProcessRestartsOften
        exp_alerts:
          - exp_labels: {severity: "critical", instance: "a:7300", job: "op-node"}
            exp_annotations:
              summary: 'a:7300: op-node was started 4 times within an hour'
              runbook_url: docs/runbook.md#processrestartsoften
