package system

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/firstregistry"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The users whose accounts on L1 act on the registry.
const (
	registryOwner = 6
	bondHolder    = 7
	prover        = 9
)

// bonded is a set whose registry is used with the commands of docs/registry.md.
type bonded struct {
	*scenario
	address string
	l1      *ethclient.Client
	since   uint64 // a slot before the set adopted it
}

var addressForm = regexp.MustCompile(`0x[0-9a-fA-F]{40}`)

func (b *bonded) try(sender *ecdsa.PrivateKey, command string, args ...string) (string, int) {
	file := filepath.Join(b.t.TempDir(), "key")
	require.NoError(b.t, os.WriteFile(file, []byte(hexutil.Encode(crypto.FromECDSA(sender))), 0o600))
	flags := []string{"registry", command, "--l1", b.L1().HTTP(), "--rpc", b.SharedSequencerURL(), "--key-file", file}
	if b.address != "" {
		flags = append(flags, "--registry", b.address)
	}
	return b.cli("", append(flags, args...)...)
}

func (b *bonded) must(sender *ecdsa.PrivateKey, command string, args ...string) string {
	b.t.Helper()
	out, code := b.try(sender, command, args...)
	require.Zero(b.t, code, out)
	return out
}

// addressAfter returns the address that a command prints after some words.
func (b *bonded) addressAfter(words, out string) string {
	_, rest, _ := strings.Cut(out, words)
	address := addressForm.FindString(rest)
	require.NotEmpty(b.t, address, out)
	return address
}

func (b *bonded) balance(a common.Address) *big.Int {
	wei, err := b.l1.BalanceAt(b.ctx, a, nil)
	require.NoError(b.t, err)
	return wei
}

// adoptsRegistry deploys a registry and has the set follow it, without naming a version. Nobody can approve it as another.
func (s *scenario) adoptsRegistry() *bonded {
	b := &bonded{scenario: s, l1: s.dial(s.L1().HTTP()), since: s.slotNow()}
	b.address = b.addressAfter("The registry is at", b.must(s.l1User(registryOwner).Key, "deploy", "--bond-per-power", "20", "--unbonding-delay", "2s", "--pay-period", "1s"))
	for _, wrong := range [][]string{{"registry=" + b.address, "registry-version=1"}, {"registry=" + s.fresh().Address.Hex()}} {
		_, code := s.cli("", append([]string{"operators", "propose", "--rpc", s.SharedSequencerURL(), "--key-file", s.keyFile(0), "params"}, wrong...)...)
		require.Equal(s.t, commands.ExitFailed, code, wrong)
	}
	b.isAdopted()
	s.awaitParams("registry-version", "2")
	return b
}

// adoptsFirstRegistry is for a set that a release has given one of version 1.
func (s *scenario) adoptsFirstRegistry() *bonded {
	b := &bonded{scenario: s, l1: s.dial(s.L1().HTTP()), since: s.slotNow()}
	operator := must.Get(client.Dial(s.ctx, s.SharedSequencerURL()))
	defer operator.Close()
	newest := must.Get(operator.WaitCertificate(s.ctx, client.CertificateArgs{}))
	terms := stake.Terms{BondPerPower: (*hexutil.Big)(ether(20)), MaxPower: 1, UnbondingDelay: 2, ExitTimeout: 3600, PayPeriod: 1}
	b.address = must.Get(firstregistry.Deploy(s.ctx, b.l1, s.l1User(registryOwner).Key, &newest.Certificate, terms)).Hex()
	return b.isAdopted("registry-version=1")
}

func (b *bonded) isAdopted(more ...string) *bonded {
	s := b.scenario
	id := s.proposeParams(append(more, "registry="+b.address)...)
	for i := 1; i < len(s.Operators()); i++ {
		s.approveAmendment(id, i)
	}
	s.awaitParams("registry", b.address)
	return b
}

// with is the registry for a subtest.
func (b *bonded) with(s *scenario) *bonded { return &bonded{s, b.address, b.l1, b.since} }

func (b *bonded) joins(o *devnet.Operator) {
	b.must(b.l1User(registryOwner).Key, "allow", o.Address().Hex())
	b.must(b.l1User(bondHolder).Key, "join", "--bond", "20", "--data-dir", o.SequencerDir(), "--operator-key", b.keyFile(o.Index()),
		"--name", fmt.Sprint("operator-", o.Index()), "--endpoint", o.ConsensusAddr())
}

func hasAccount(f *client.Funds, o *devnet.Operator, status string) bool {
	return f != nil && slices.ContainsFunc(f.Accounts, func(a client.Account) bool { return a.Address == o.Address() && a.Status == status })
}

// pays: half of a chain's fees go to the operators, and an operator that has worked gets its part.
func (b *bonded) pays(joiner *devnet.Operator) {
	b.until("the node to show the bond", func(ctx context.Context) (bool, error) {
		r, err := b.sequencer().Registry(ctx)
		return err == nil && hasAccount(r.Funds, joiner, client.BondActive), err
	})
	owner, holder, chain := b.l1User(registryOwner), b.l1User(bondHolder).Address, b.fresh().Address
	share := common.HexToAddress(b.addressAfter("The fee share is at", b.must(owner.Key, "share", "--recipient", chain.Hex(), "--percent", "50")))
	b.onL1(owner, devnet.Tx{To: share, Value: ether(12), Gas: 400_000})

	before := b.balance(holder)
	b.must(owner.Key, "claim", "--payee", holder.Hex())
	pay := new(big.Int).Sub(b.balance(holder), before)
	require.Positive(b.t, pay.Sign())
	require.Negative(b.t, pay.Cmp(ether(1)), "it came last of six")
	b.must(owner.Key, "claim", "--payee", chain.Hex())
	require.Equal(b.t, ether(6), b.balance(chain))
}

// loses: one operator leaves and gets its bond back; another signs twice, and loses its bond and its seat to no one's command.
func (b *bonded) loses(leaver *devnet.Operator, cheat *devnet.Equivocator) {
	liar, holder, home := b.Operator(cheat.Operator), b.l1User(bondHolder), b.fresh().Address
	before := b.balance(b.l1User(prover).Address)
	b.joins(liar)
	cheat.Lying.Store(true)
	b.must(holder.Key, "leave", leaver.Address().Hex())
	began := b.since
	b.until("both to be out", func(ctx context.Context) (bool, error) {
		set, err := b.sequencer().Operators(ctx)
		if err != nil {
			return false, err
		}
		left := slices.DeleteFunc(set.Operators, func(o rpc.OperatorInfo) bool { return o.Address != liar.Address() && o.Address != leaver.Address() })
		// After a midnight the two may be a third of the day's set, and then the registry removes only one.
		if now := b.slotNow(); len(left) == 1 && now/day > began/day {
			began = now
			b.removes(set.Set, left[0].Address)
		}
		return len(left) == 0, nil
	})
	removed := b.set()
	b.until("their last votes", func(ctx context.Context) (bool, error) { // they are a third, and vote for one more height
		set, err := b.sequencer().Operators(ctx)
		return err == nil && set.Height > removed.Height+2, err
	})
	require.NoError(b.t, errors.Join(liar.Stop(b.ctx), leaver.Stop(b.ctx)))
	var shown struct{ Funds *client.Funds }
	require.Zero(b.t, b.cliJSON(&shown, "", "registry", "show", "--l1", b.L1().HTTP(), "--rpc", b.SharedSequencerURL()))
	require.True(b.t, hasAccount(shown.Funds, liar, client.BondSlashed), "%+v", shown.Funds)
	reward := new(big.Int).Sub(b.balance(b.l1User(prover).Address), before)
	require.InEpsilon(b.t, params.Ether, reward.Uint64(), 0.05, "a twentieth, less gas")

	b.until("the bond", func(context.Context) (bool, error) {
		b.try(holder.Key, "withdraw", "--to", home.Hex(), leaver.Address().Hex()) // it takes one step at a time, or says to wait
		return b.balance(home).Sign() > 0, nil
	})
	require.Equal(b.t, ether(20), b.balance(home))
	_, code := b.try(holder.Key, "withdraw", liar.Address().Hex())
	require.NotZero(b.t, code)
}

const day = 24 * 60 * 60

// removes has all operators approve a removal. It may come too late, so the caller checks the result.
func (b *bonded) removes(set common.Hash, operator common.Address) {
	change := operators.Change{Kind: operators.RemoveOperator, Operator: operators.Operator{Address: operator}, Expiry: sequence.Slot(b.slotNow() + 600)}
	_ = b.approveBy(set, change, 0, len(b.Operators())+1) // with the first joiner
}

// optsOut: the owner of a chain's SystemConfig takes the chain out of the set.
func (b *bonded) optsOut(chain uint64) {
	id := fmt.Sprint(chain)
	b.must(b.l1User(registryOwner).Key, "list-chain", "--yes", id, b.Genesis().Rollup[chain].L1SystemConfigAddress.Hex())
	_, code := b.try(b.l1User(registryOwner).Key, "opt-out", id)
	require.NotZero(b.t, code)
	key, err := b.Keys().SystemConfigOwner(chain)
	require.NoError(b.t, err)
	b.must(key, "opt-out", id)
	b.until("the chain to leave", func(ctx context.Context) (bool, error) {
		set, err := b.sequencer().Operators(ctx)
		return err == nil && !slices.Contains(set.Chains, hexutil.Uint64(chain)), err
	})
}
