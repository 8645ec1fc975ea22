package certify

import (
	"crypto/ecdsa"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	dbm "github.com/cometbft/cometbft-db"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func keyOf(i int) *ecdsa.PrivateKey {
	return crypto.ToECDSAUnsafe(crypto.Keccak256(fmt.Appendf(nil, "operator %d", i)))
}

// setOf returns a set whose operator i has this power and keyOf(i). Without power it is left out.
func setOf(powers ...uint64) *operators.Set {
	g := &operators.Genesis{Set: "vectors", Time: time.Unix(1_800_000_000, 0), Chains: []sequence.ChainID{901, 902}, Params: protocol.Params{Version: protocol.V2}}
	for i, power := range powers {
		if power > 0 {
			g.Operators = append(g.Operators, operators.Operator{Address: crypto.PubkeyToAddress(keyOf(i).PublicKey), Power: power})
		}
	}
	return operators.NewSet(g)
}

// history is a run of heights.
type history struct {
	state *State
	set   *operators.Set
}

// testSet stands for the ID, which a set keeps through its changes.
var testSet = common.Hash{0x5e, 0x7}

// agree adds a height, after which the set is this one. nil leaves it.
func (h *history) agree(sub *sequence.Subblock, after *operators.Set) *State {
	height := uint64(1)
	if h.state != nil {
		height += uint64(h.state.Statement.Height)
	}
	before := h.set
	if after != nil {
		h.set = after
	}
	h.state = h.state.Next(height, &operators.SignedSubblock{Subblock: sub}, before, h.set)
	h.state.Statement.Set = testSet
	return h.state
}

func certificateOf(t testing.TB, s *State) *client.Certificate {
	c := NewCollector(s)
	for i := 0; c.Certificate() == nil; i++ {
		require.Less(t, i, operators.MaxOperators)
		_, _ = c.Sign(keys.Local(keyOf(i))) // it fails for those who are no signers
	}
	return c.Certificate()
}

var testBundle = common.Hash{0xb0}

// slotOf returns two subblocks. Chain 901 gets a deposit, that many plain transactions, and one of a bundle. Chain 902
// gets a deposit and one of the bundle, and its seal is deferred.
func slotOf(slot sequence.Slot, plain int) []*sequence.Subblock {
	first := &sequence.Subblock{Slot: slot, Version: protocol.V2, Results: []sequence.Result{{Chain: 901}, {Chain: 902, Transactions: 2, GasUsed: 2}}}
	for _, chain := range []sequence.ChainID{901, 902} {
		first.Openings = append(first.Openings, sequence.Opening{
			Chain: chain, ParentHash: common.Hash{1}, ParentNumber: uint64(chain), L1Origin: eth.BlockID{Hash: common.Hash{2}, Number: 7}, Deposits: [][]byte{{0x7e}},
		})
		first.Steps = append(first.Steps, sequence.Step{Chain: chain, Bundle: testBundle, Transactions: [][]byte{{2, byte(chain)}}})
	}
	last := &sequence.Subblock{
		Slot: slot, Index: 1, Version: protocol.V2, Steps: []sequence.Step{{Chain: 901}},
		Results: []sequence.Result{{Chain: 901, Transactions: uint64(2 + plain), GasUsed: 9}, first.Results[1]},
		Seals:   []sequence.Seal{{Chain: 901, BlockHash: common.Hash{3}, Number: 902}, {Chain: 902, Number: 903}},
	}
	for i := range plain {
		last.Steps[0].Transactions = append(last.Steps[0].Transactions, fmt.Appendf(nil, "plain %d", i))
	}
	return []*sequence.Subblock{first, last}
}

func TestStatements(t *testing.T) {
	h, fresh := &history{set: setOf(1, 1, 1, 1)}, &history{set: setOf(1, 1, 1, 1)}
	lost, subs := slotOf(10, 5), slotOf(10, 3)
	lost[1].Seals = nil
	h.agree(lost[0], nil)
	open := h.agree(lost[1], nil).Statement
	require.Equal(t, client.BlockOpen, open.Block(901).State)
	require.EqualValues(t, 902, open.Block(901).Number, "the opening is of an earlier height")
	require.Zero(t, open.GivenUp)

	require.EqualValues(t, 2, h.agree(subs[0], nil).Statement.GivenUp)
	sealed := h.agree(subs[1], setOf(1, 1, 1, 2))
	fresh.agree(subs[0], nil)
	require.Equal(t, fresh.agree(subs[1], nil).Statement.Blocks, sealed.Statement.Blocks, "a slot that was given up leaves no trace")
	require.Zero(t, sealed.Statement.GivenUp)
	require.Equal(t, client.BlockSealed, sealed.Statement.Block(901).State)
	require.Equal(t, client.BlockDeferred, sealed.Statement.Block(902).State)
	require.True(t, sealed.Statement.HandsOver())

	data, err := sealed.Encode()
	require.NoError(t, err)
	restarted := &history{set: h.set}
	restarted.state, err = Decode(data)
	require.NoError(t, err)
	require.Equal(t, sealed.Statement, restarted.state.Statement)
	next := h.agree(slotOf(11, 0)[0], nil)
	require.Equal(t, next.Statement, restarted.agree(slotOf(11, 0)[0], nil).Statement)
	require.Equal(t, sealed.Statement.Next, next.Statement.Signers)
	require.Equal(t, sealed.Statement.Signers, next.Signers.Previous)
	require.False(t, next.Statement.HandsOver())
	require.Zero(t, next.Statement.GivenUp)
}

func TestCertificateHasTheFewestSignatures(t *testing.T) {
	h := &history{set: setOf(1, 1, 1, 10)}
	c := certificateOf(t, h.agree(slotOf(1, 0)[0], nil))
	require.Len(t, c.Signatures, 1)
	require.NoError(t, c.Signers.Trust(testSet).Check(c))
}

func TestStorePrunesAllButHandOvers(t *testing.T) {
	db := dbm.NewMemDB()
	put := func(s *Store, from, to int) {
		for height := from; height <= to; height++ {
			c := &client.Certificate{Statement: client.Statement{Height: hexutil.Uint64(height)}}
			if height == 3 {
				c.Statement.Next[0]++
			}
			require.NoError(t, s.Put(c))
		}
	}
	put(NewStore(db, 100), 1, 50)
	s := NewStore(db, 10) // after a restart that keeps fewer, and a gap
	put(s, 71, 90)
	for height := range uint64(92) {
		_, err := s.At(height)
		require.Equal(t, height > 80 && height <= 90, err == nil, "height %d: %v", height, err)
	}
	c, err := s.HandOver(0)
	require.NoError(t, err)
	require.EqualValues(t, 3, c.Statement.Height)
	_, err = s.HandOver(1)
	require.ErrorIs(t, err, ErrMissing)
}

// processorTime does not count the waiting on a busy machine.
func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkHeight is what certificates add to a height at one operator: the statement of a subblock with 100 transactions,
// its own signature, those of all others, and the write.
func BenchmarkHeight(b *testing.B) {
	for _, n := range []int{4, 10, 40} {
		b.Run(fmt.Sprint(n, " operators"), func(b *testing.B) {
			set, subs := setOf(slices.Repeat([]uint64{1}, n)...), slotOf(1, 100)
			signed, err := operators.SignRound(set.ID(), 2, 0, subs[1], keyOf(0))
			require.NoError(b, err)
			before := (&history{set: set}).agree(subs[0], nil)
			votes := NewCollector(before.Next(2, signed, set, set))
			for i := 1; i < n; i++ {
				_, err := votes.Sign(keys.Local(keyOf(i)))
				require.NoError(b, err)
			}
			db, err := dbm.NewGoLevelDB("state", b.TempDir())
			require.NoError(b, err)
			defer db.Close()
			store, own := NewStore(db, 100), keyOf(0)
			began := processorTime(b)
			for b.Loop() {
				c := NewCollector(before.Next(2, signed, set, set))
				_, err := c.Sign(keys.Local(own))
				require.NoError(b, err)
				for signer, signature := range votes.signatures {
					require.NoError(b, c.Add(signer, signature))
				}
				require.NoError(b, store.Put(c.Certificate()))
			}
			b.ReportMetric(float64((processorTime(b)-began).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}
