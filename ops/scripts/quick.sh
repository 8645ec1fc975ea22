#!/usr/bin/env bash
# Tests the core in a few minutes: building and checking slots, consensus, signing and storage. It runs no devnet.
set -euo pipefail
progress=$PWD/ops/scripts/progress.sh
cd op-shared-sequencer
core=(./{sequencer,sim,slots,builder,executor,bundlepool,ledger,lane,operators,protocol,sequence,rotation/solo} ../internal/consensus/{agreed,certify,governance,signing})
need_contracts='Contract|^TestGas$' # which take minutes to compile
# Real CometBFT nodes mostly wait for timeouts, so these are one test for each kind of fault.
consensus='^Test(Progress|Bundles|LeaderDies|Partition|Lies|Equivocation|SplitProposals|BackdatedVotes|CrashWindows|RestartMidSlot|Changes|Join|CertificatesAcrossRestarts|SimulationVotesAsLibrary)$'

"$progress" "compiling the core" "${GO:-go}" build -v "${core[@]}" ./rotation/cometbft
"$progress" "testing the core" "${GO:-go}" test -vet=off -short -skip "$need_contracts" "${core[@]}"
"$progress" "testing consensus between real nodes" "${GO:-go}" test -vet=off -run "$consensus" ./rotation/cometbft
