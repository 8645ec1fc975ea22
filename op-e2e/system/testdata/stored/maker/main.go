// Command maker runs a set of four operators for some slots, and leaves its data with answers.json: what this version
// says of the data. ops/scripts/stored.sh builds it in the tree of an earlier commit, so it uses that commit's packages.
//
//	maker <forge artifacts> <new directory>
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The rollups' only contracts.
var logs, reverts = common.Address{0x10}, common.Address{0x11}

// answers are read by stored_test.go.
type answers struct {
	Stopped   time.Time
	Bundles   map[string]*rpc.BundleStatus // at operator 0, by what became of them
	Logs      map[uint64][]*types.Log      // by chain
	Set       *rpc.Operators
	Change    operators.Change // waits, with the approvals of operators 0 and 1
	Subblocks [][]common.Hash  // in each operator's ledger
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	cfg := devnet.DefaultConfig(log.NewLogger(log.NewTerminalHandlerWithLevel(os.Stderr, log.LevelWarn, false)))
	cfg.Artifacts, cfg.Dir, cfg.Operators, cfg.NoProposer = os.Args[1], os.Args[2], 4, true
	cfg.Sequencer = func(s *config.SharedSequencer) { s.Arrivals = filepath.Join(s.DataDir, "arrivals.jsonl") }
	writeGenesis(ctx, cfg)
	writeKeys(cfg)
	d := must(devnet.Start(ctx, cfg))
	check(d.AwaitBlock(ctx, 901, 2))
	a := &answers{Bundles: map[string]*rpc.BundleStatus{}, Logs: map[uint64][]*types.Log{}}
	a.changeSet(ctx, d)
	a.sendBundles(ctx, d)
	check(d.Stop(ctx))
	a.Stopped = time.Now().UTC()
	for _, o := range d.Operators() {
		l := must(ledger.OpenReadOnly(o.LedgerDir(), cfg.Log))
		var hashes []common.Hash
		for record, err := range l.Slots(0) {
			check(err)
			for _, s := range record.Subblocks {
				hashes = append(hashes, s.Hash())
			}
		}
		check(l.Close())
		a.Subblocks = append(a.Subblocks, hashes)
	}
	check(os.WriteFile(filepath.Join(cfg.Dir, "answers.json"), must(json.Marshal(a)), 0o644))
}

// writeGenesis writes a devnet's without the contracts: they are megabytes, and upstream's.
func writeGenesis(ctx context.Context, cfg devnet.Config) {
	g := must(genesis.Build(ctx, genesis.DevConfig(cfg.Artifacts, uint64(time.Now().Unix()), cfg.Chains...)))
	funded := func(all types.GenesisAlloc) types.GenesisAlloc {
		out := types.GenesisAlloc{}
		for address, a := range all {
			if len(a.Code) == 0 && a.Balance != nil && a.Balance.BitLen() > 1 {
				out[address] = a
			}
		}
		return out
	}
	contract := func(code ...vm.OpCode) types.Account {
		a := types.Account{Balance: new(big.Int)}
		for _, op := range code {
			a.Code = append(a.Code, byte(op))
		}
		return a
	}
	l1 := funded(g.L1.Alloc)
	for _, r := range g.Rollup { // op-node reads the signer of gossip from its storage
		a := contract(vm.STOP)
		a.Storage = g.L1.Alloc[r.L1SystemConfigAddress].Storage
		l1[r.L1SystemConfigAddress] = a
	}
	g.L1.Alloc = l1
	for id, l2 := range g.L2 {
		l2.Alloc = funded(l2.Alloc)
		l2.Alloc[logs] = contract(vm.CALLER, vm.PUSH0, vm.PUSH0, vm.LOG1)
		l2.Alloc[reverts] = contract(vm.PUSH0, vm.PUSH0, vm.REVERT)
		passer := contract(vm.STOP)
		passer.Storage = map[common.Hash]common.Hash{{}: {1}} // headers have its root, and op-node refuses an empty one
		l2.Alloc[params.OptimismL2ToL1MessagePasser] = passer
		g.Rollup[id].Genesis.L1.Hash, g.Rollup[id].Genesis.L2.Hash = g.L1.ToBlock().Hash(), l2.ToBlock().Hash()
	}
	check(g.Write(filepath.Join(cfg.Dir, "genesis")))
}

// writeKeys gives the operators consensus keys that everybody can work out, as their other keys are.
func writeKeys(cfg devnet.Config) {
	for i := range cfg.Operators {
		dir := cfg.Dir
		if i > 0 {
			dir = filepath.Join(dir, "operators", fmt.Sprint(i))
		}
		dir = config.ConsensusDir(filepath.Join(dir, "sequencer"))
		check(os.MkdirAll(dir+"/config", 0o700))
		check(os.MkdirAll(dir+"/data", 0o700))
		key := func(use string) ed25519.PrivKey {
			return ed25519.GenPrivKeyFromSecret(fmt.Appendf(nil, "op-shared-sequencer devnet %s %d", use, i))
		}
		privval.NewFilePV(key("vote"), dir+"/config/priv_validator_key.json", dir+"/data/priv_validator_state.json").Save()
		check((&p2p.NodeKey{PrivKey: key("node")}).SaveAs(dir + "/config/node_key.json"))
	}
}

// changeSet leaves a set that differs from its genesis, and a change that lacks one approval.
func (a *answers) changeSet(ctx context.Context, d *devnet.Devnet) {
	client := must(d.Sequencer(ctx))
	double := func(operator, approvals int, done func() bool) {
		a.Set = must(client.Operators(ctx))
		a.Change = operators.Change{
			Kind: operators.SetPower, Nonce: uint64(a.Set.Height), Expiry: sequence.Slot(must(client.Status(ctx)).Slot + 86400),
			Operator: operators.Operator{Address: d.Operator(operator).Address(), Power: 2},
		}
		for i := range approvals {
			must(client.SubmitChange(ctx, must(operators.SignChange(a.Set.Set, a.Change, must(d.Keys().Operator(i))))))
		}
		check(devnet.WaitFor(ctx, a.Change.String(), func(ctx context.Context) (bool, error) {
			a.Set = must(client.Operators(ctx))
			return done(), nil
		}))
	}
	double(0, 3, func() bool { return a.Set.TotalPower == 5 })
	double(1, 2, func() bool { return len(a.Set.Pending) == 1 && len(a.Set.Pending[0].Approvals) == 2 })
}

// sendBundles leaves one that is safe, one that failed, one in blocks that L1 does not have, and one that waits.
func (a *answers) sendBundles(ctx context.Context, d *devnet.Devnet) {
	client := must(d.Sequencer(ctx))
	bundle := func(user uint64, last common.Address) *devnet.Bundle {
		from := must(devnet.User(user))
		return d.NewBundle().MaxSlots(200).
			Tx(from, devnet.Tx{Chain: 901, To: logs, Gas: 50_000}).Tx(from, devnet.Tx{Chain: 902, To: last, Gas: 50_000})
	}
	a.Bundles["safe"] = must(client.WaitBundleFinal(ctx, must(bundle(0, logs).Send(ctx))))
	check(d.StopBatchers())
	a.Bundles["failed"] = must(bundle(1, reverts).Run(ctx))
	a.Bundles["executed"] = must(bundle(2, logs).Run(ctx))
	for _, state := range []string{"safe", "executed"} {
		for _, tx := range must(d.Receipts(ctx, a.Bundles[state])) {
			a.Logs[tx.Chain] = append(a.Logs[tx.Chain], must(must(d.Eth(tx.Chain)).TransactionReceipt(ctx, tx.TxHash)).Logs...)
		}
	}
	args, _, err := bundle(3, logs).Sign(ctx)
	check(err)
	args.FirstSlot = new(must(client.Status(ctx)).Slot + 20)
	sent := must(client.SendBundle(ctx, args))
	check(d.AwaitSlots(ctx, 3))
	a.Bundles["pending"] = must(client.BundleStatus(ctx, sent.BundleHash))
	for state, b := range a.Bundles {
		if string(b.State) != state {
			check(fmt.Errorf("bundle %s is %s: expected %s", b.BundleHash, b.State, state))
		}
	}
}
