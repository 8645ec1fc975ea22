package certify

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	dbm "github.com/cometbft/cometbft-db"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	bondedSince = 1_800_000_000
	maxDrift    = 5 * 60 // of the verifier
)

// bondedSet has a second registry and its verifier in an EVM in memory. Of its eight keys, the last has no bond.
type bondedSet struct {
	t      *testing.T
	random *rand.Rand
	keys   map[common.Address]*ecdsa.PrivateKey
	id     common.Hash
	// history has the certificate of each height from 1, with the signatures of some quorum.
	history []*client.Certificate

	evm                *runtime.Config
	registry, verifier common.Address
	unbonded           common.Address
}

func newBondedSet(t *testing.T, seed uint64) *bondedSet {
	b := &bondedSet{t: t, random: rand.New(rand.NewPCG(seed, 0)), keys: map[common.Address]*ecdsa.PrivateKey{}}
	var all []operators.Operator
	for i := range 8 {
		key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte{byte(i)}))
		o := operators.Operator{Name: fmt.Sprint(i), Address: crypto.PubkeyToAddress(key.PublicKey), Power: 2 + b.random.Uint64N(3)}
		o.ConsensusKey = operators.ConsensusKey(votingKey(o).Public().(ed25519.PublicKey))
		b.keys[o.Address] = key
		all = append(all, o)
	}
	g := &operators.Genesis{Set: "bonded", Operators: all[2:], Chains: []sequence.ChainID{901}, Params: protocol.Default()}
	g.Params.Registry = common.Address{1}
	g.Params.RegistryVersion = protocol.RegistryV2
	b.id = g.ID()
	b.live(operators.NewSet(g), all)
	b.deploy(all[:7])
	b.unbonded = all[7].Address
	return b
}

func votingKey(o operators.Operator) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(crypto.Keccak256(o.Address[:]))
}

// live makes a history with halts, slots that go back, and operators that come and go.
func (b *bondedSet) live(set *operators.Set, all []operators.Operator) {
	var stated *State
	slot := int64(bondedSince)
	for height := uint64(1); height <= 60; height++ {
		before := set.Clone()
		slot += []int64{-600, 0, 1, 2, 600, 3000, 3 * 3600, 26 * 3600}[b.random.IntN(8)]
		if b.random.IntN(5) == 0 {
			o := all[b.random.IntN(len(all))]
			o.Power = b.random.Uint64N(5)
			if o.Power == 0 {
				o = operators.Operator{Address: o.Address}
			}
			require.NoError(b.t, set.Update(&operators.Update{From: set.Taken(), Entries: []operators.Entry{{Operator: o}}}, height))
			if _, err := set.Claimable(o.Address); err == nil {
				claim, err := operators.SignClaim(b.id, height, b.keys[o.Address], votingKey(o))
				require.NoError(b.t, err)
				require.NoError(b.t, set.Update(&operators.Update{From: set.Taken(), Claims: []operators.Claim{claim}}, height))
			}
		}
		set.Boundary(sequence.Slot(slot))
		signed := &operators.SignedSubblock{Subblock: &sequence.Subblock{Slot: sequence.Slot(slot)}}
		stated = stated.Next(height, signed, before, set).WithStanding(stated, set, Turn{})
		b.history = append(b.history, b.sign(stated))
	}
}

// sign has operators sign in a random order, until they are a quorum, or a little longer.
func (b *bondedSet) sign(s *State) *client.Certificate {
	c := NewCollector(s)
	for _, i := range b.random.Perm(len(s.Signers.Members)) {
		_, err := c.Sign(keys.Local(b.keys[s.Signers.Members[i].Address]))
		require.NoError(b.t, err)
		if c.Certificate() != nil && b.random.IntN(2) == 0 {
			break
		}
	}
	return c.Certificate()
}

func (b *bondedSet) deploy(bonded []operators.Operator) {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	require.NoError(b.t, err)
	b.evm = &runtime.Config{GasLimit: params.MaxTxGas, Origin: common.Address{0xaa}, State: db, Time: bondedSince}
	create := func(contract string, args []byte) common.Address {
		code, err := initcode.Find(contract)
		require.NoError(b.t, err)
		_, address, _, err := runtime.Create(code.With(args), b.evm)
		require.NoError(b.t, err, contract)
		return address
	}
	first := create("CertificateVerifier", b.history[0].Signers.Trust(b.id).VerifierArgs())
	terms := stake.Terms{BondPerPower: (*hexutil.Big)(big.NewInt(100)), MaxPower: 4, UnbondingDelay: stamp.EvidenceTime, ExitTimeout: stamp.EvidenceTime, PayPeriod: 1}
	b.registry = create("OperatorRegistryV2", stake.RegistryArgs(b.evm.Origin, first, terms))
	b.verifier = create("CertificateVerifierV2", stake.VerifierArgs(b.registry, b.history[0]))
	r := new(stake.Registry)
	require.NoError(b.t, b.call(b.registry, r.OpenToAll().Data))
	b.evm.Value = big.NewInt(400) // the most power that an operator has
	for _, o := range bonded {
		c := &stake.Consent{L1ChainID: 1, Registry: b.registry, Holder: b.evm.Origin, ConsensusKey: common.Hash(o.ConsensusKey), Name: o.Name, Node: strings.Repeat("a", 40) + "@a:1"}
		require.NoError(b.t, c.Sign(keys.Local(b.keys[o.Address])))
		db.AddBalance(b.evm.Origin, uint256.NewInt(400), tracing.BalanceChangeUnspecified)
		require.NoError(b.t, b.call(b.registry, r.Join(c, b.evm.Value).Data))
	}
	b.evm.Value = new(big.Int)
}

func (b *bondedSet) call(to common.Address, data []byte) error {
	_, _, err := runtime.Call(to, data, b.evm)
	return err
}

func timeOf(c *client.Certificate) uint64 {
	time, _ := stamp.Time(c.Statement.Extension)
	return time
}

// forge has a quorum of some epoch sign a statement that the set never makes, at a moment when the set is at a height.
func (b *bondedSet) forge(tip int, now uint64) *client.Certificate {
	pick := func(of ...uint64) uint64 { return of[b.random.IntN(len(of))] }
	like := b.history[pick(uint64(tip), b.random.Uint64N(uint64(tip)+1))]
	s := &State{Signers: like.Signers, Statement: like.Statement}
	height := uint64(like.Statement.Height)
	s.Statement.Height = hexutil.Uint64(pick(height, height+1, height-1, 1+b.random.Uint64N(70), math.MaxUint64-1))
	s.Statement.Subblock = common.Hash{0xba, 0xd}
	s.Statement.Extension = stamp.Make(pick(timeOf(like), now, now-stamp.Window, now-stamp.Window-1, now+maxDrift, now+maxDrift+1, now+1e6), common.Hash{})
	s.Statement.Next = []common.Hash{s.Statement.Signers, s.Statement.Signers, {1}}[b.random.IntN(3)]
	return b.sign(s)
}

// accepts says whether the verifier takes a certificate, after it has seen some of the set's hand-overs.
func (b *bondedSet) accepts(tip int, c *client.Certificate) bool {
	for _, own := range b.history[:tip+1] {
		lags := own.Signers.Epoch >= c.Signers.Epoch && b.random.IntN(2) == 0
		if own.Statement.HandsOver() && (lags || b.call(b.verifier, own.HandOverCall()) != nil) {
			break
		}
	}
	return b.call(b.verifier, c.VerifyCall()) == nil || b.call(b.verifier, c.HandOverCall()) == nil
}

// kept is a node's store as a stake.Archive.
type kept struct {
	store  *Store
	newest *client.Certificate
}

func orNone(c *client.Certificate, err error) (*client.Certificate, error) {
	if errors.Is(err, ErrMissing) {
		return nil, nil
	}
	return c, err
}

func (k kept) Newest(context.Context) (*client.Certificate, error) { return k.newest, nil }

func (k kept) At(_ context.Context, height uint64) (*client.Certificate, error) {
	return orNone(k.store.At(height))
}

func (k kept) HandOver(_ context.Context, epoch uint64) (*client.Certificate, error) {
	return orNone(k.store.HandOver(epoch))
}

func (b *bondedSet) refute(node kept, c *client.Certificate) []stake.Proof {
	shown, err := stake.ReadShown(c.VerifyCall())
	require.NoError(b.t, err)
	proofs, err := stake.Refute(b.t.Context(), node, b.id, shown)
	require.NoError(b.t, err)
	return proofs
}

// slashed submits a node's proofs against a certificate, and returns the power of its signers that loses bonds.
func (b *bondedSet) slashed(node kept, c *client.Certificate) (lost, total uint64) {
	proofs := b.refute(node, c)
	for _, m := range c.Signers.Members {
		total += uint64(m.Power)
		at := slices.IndexFunc(proofs, func(p stake.Proof) bool { return p.Operator == m.Address })
		if at >= 0 && b.call(b.registry, proofs[at].Data) == nil {
			lost += uint64(m.Power)
		}
	}
	return lost, total
}

// Whatever false statement the verifier accepts, what a node keeps slashes more than a third of its signers' power: at any
// moment from when the set's time has passed the forger's, until a day after. It has nothing against the set's own.
func TestAcceptedForgeriesCostAThird(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(12) {
		b := newBondedSet(t, seed)
		deployed := b.evm.State
		deployed.Finalise(true)
		node := kept{store: NewStore(dbm.NewMemDB(), 2)}
		for at, newest := range b.history {
			require.NoError(t, node.store.Put(newest))
			node.newest = newest
			require.Empty(t, b.refute(node, b.history[b.random.IntN(len(b.history))]))
			for range 4 {
				tip := max(0, at-1-b.random.IntN(6))
				now := timeOf(b.history[tip])
				if next := timeOf(b.history[tip+1]); b.random.IntN(2) == 0 { // while the set halts
					now = max(now, next-1)
				}
				if timeOf(newest) <= now+maxDrift || timeOf(newest) > now+stamp.EvidenceTime {
					continue
				}
				forged := b.forge(tip, now)
				b.evm.State = deployed.Copy()
				b.evm.Time = now
				if b.accepts(tip, forged) {
					b.evm.Time = timeOf(newest)
					lost, total := b.slashed(node, forged)
					require.Greater(t, 3*lost, total, "seed %d, at height %d and time %d: %+v", seed, at+1, now, forged.Statement)
					seen[b.kind(node, forged)]++
				}
			}
		}
	}
	t.Log(seen)
	require.Len(t, seen, 5)
}

func (b *bondedSet) kind(node kept, c *client.Certificate) string {
	last, _ := node.HandOver(b.t.Context(), uint64(c.Signers.Epoch))
	own, _ := node.At(b.t.Context(), uint64(c.Statement.Height))
	switch {
	case last != nil && last.Statement.Height < c.Statement.Height:
		return "above a hand-over"
	case c.Statement.Height > node.newest.Statement.Height:
		return "not reached"
	case own != nil:
		return "kept"
	case c.Statement.HandsOver():
		return "a hand-over at a pruned height"
	}
	return "pruned"
}

// The operator that a hand-over removes for a slashing may have signed it. That must not stop the verifier, nor let a third
// that has nothing left to lose choose its signers.
func TestSlashedKeysCountOnlyInHandOvers(t *testing.T) {
	b := newBondedSet(t, 0)
	first := b.history[0]
	b.evm.Time = timeOf(first)
	signed := func(subblock byte, by []client.Signer) *client.Certificate {
		s := &State{Signers: first.Signers, Statement: first.Statement}
		s.Statement.Subblock = common.Hash{subblock}
		s.Statement.Next = common.Hash{1}
		c := &client.Certificate{Signers: s.Signers, Statement: s.Statement}
		for _, m := range by {
			signature, err := NewCollector(s).Sign(keys.Local(b.keys[m.Address]))
			require.NoError(t, err)
			c.Signatures = append(c.Signatures, signature)
		}
		return c
	}
	var total, backed, slashed uint64
	bonded := slices.DeleteFunc(slices.Clone(first.Signers.Members), func(m client.Signer) bool {
		total += uint64(m.Power)
		return m.Address == b.unbonded
	})
	for _, m := range bonded {
		backed += uint64(m.Power)
	}
	outcomes, c := map[[2]bool]bool{}, signed(1, first.Signers.Members)
	for _, m := range bonded {
		before := b.evm.State.Copy()
		got := [2]bool{b.call(b.verifier, c.VerifyCall()) == nil, b.call(b.verifier, c.HandOverCall()) == nil}
		require.Equal(t, [2]bool{3*backed > 2*total, 3*slashed < total}, got, "%d of %d are slashed", slashed, total)
		outcomes[got] = true
		b.evm.State = before
		twice := client.Conflicts(c, signed(2, []client.Signer{m}))
		require.NoError(t, b.call(b.registry, twice[0].SlashCall()))
		backed -= uint64(m.Power)
		slashed += uint64(m.Power)
	}
	require.Len(t, outcomes, 3)
}

func TestStoreKeepsEvidenceAndNoMore(t *testing.T) {
	const span = stamp.Window + stamp.EvidenceTime
	store := NewStore(dbm.NewMemDB(), 1)
	oldest := func() (height uint64) {
		for height = 1; ; height++ {
			if _, err := store.At(height); err == nil {
				return height
			}
		}
	}
	for i, step := range []struct{ time, oldest uint64 }{{10, 1}, {11, 1}, {12, 1}, {11 + span, 1}, {12 + span, 2}, {13 + span, 3}, {9 * span, 6}} {
		c := &client.Certificate{Statement: client.Statement{Height: hexutil.Uint64(i + 1), Extension: stamp.Make(step.time, common.Hash{})}}
		require.NoError(t, store.Put(c))
		require.Equal(t, step.oldest, oldest(), "at time %d", step.time)
	}
}

// TestEvidenceBytes prints the figures in spec/certificates.md.
func TestEvidenceBytes(t *testing.T) {
	for _, n := range []int{4, 10, 40} {
		block := client.AgreedBlock{ChainID: 11155420, Number: 1 << 25, L1OriginNumber: 1 << 25, Transactions: 200, GasUsed: 1 << 25}
		c := client.Certificate{
			Statement:  client.Statement{Height: 1 << 25, Slot: bondedSince, Blocks: []client.AgreedBlock{block, block}},
			Signers:    client.Signers{Members: make([]client.Signer, n)},
			Signatures: slices.Repeat([]hexutil.Bytes{make([]byte, crypto.SignatureLength)}, n),
		}
		data, err := rlp.EncodeToBytes(&c)
		require.NoError(t, err)
		t.Logf("%2d operators: %d bytes", n, len(data))
		require.Less(t, len(data), 700+100*n)
	}
}
