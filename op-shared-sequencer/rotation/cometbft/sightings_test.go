package cometbft

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The first byte of a sighting.
const (
	sightedHeader = byte(iota)
	sightedEvidence
	sightedVote
	sightedStatement
)

// A leader shows two operators a subblock each, and neither is agreed on. All get the evidence, also one that comes later.
func TestSplitProposals(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4, atVersion2)
	cheat, late := c.ops[3], c.ops[4]
	var show atomic.Bool
	var shown atomic.Int64
	for i, o := range c.ops[:2] {
		o.prepare = func(m *fakeMachine, cfg *Config) {
			var done bool
			// This runs in CometBFT's goroutine, as if the leader's proposal had come.
			cfg.Intercept(func(height uint64, txs [][]byte) [][]byte {
				if !done && show.Load() {
					done = true
					signed, err := operators.SignRound(c.genesis.ID(), 2, 7, m.make(byte(i)), cheat.key)
					if err != nil {
						panic(err)
					}
					a := o.rotation.app
					a.check(a.current(), &abci.RequestProcessProposal{
						Height: int64(height), Txs: [][]byte{signed.Encode()}, ProposerAddress: new(agreed.VoterOf(cheat.keys.ConsensusKey))[:],
					})
					shown.Add(1)
				}
				return txs
			})
		}
	}
	for _, o := range c.ops[:4] {
		o.start()
	}
	c.wait("all are connected", func() bool {
		return len(c.ops[0].rotation.Status().Peers) == 3 && len(c.ops[1].rotation.Status().Peers) == 3
	})
	show.Store(true)
	knows := func(o *operator) bool { return len(o.rotation.Evidence().Subblocks) > 0 }
	c.wait("evidence at all others", func() bool { return knows(c.ops[0]) && knows(c.ops[1]) && knows(c.ops[2]) })
	require.EqualValues(t, 2, shown.Load())
	late.start()
	c.wait("evidence at a node that comes later", func() bool { return knows(late) })
	require.Equal(t, c.ops[0].rotation.Evidence().Subblocks, late.rotation.Evidence().Subblocks)
	require.Equal(t, cheat.address(), late.rotation.Evidence().Subblocks[0].Leader)
}

// Peers can neither fill the pool, nor make a node forget or ignore what proves an equivocation.
func TestSightingsAreBounded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 2, atVersion2)
	o, cheat := c.ops[0], c.ops[1]
	o.open()
	stranger, err := crypto.GenerateKey()
	require.NoError(t, err)
	sign := func(by *operator, round uint64, salt byte) *operators.SignedSubblock {
		signed, err := operators.SignRound(c.genesis.ID(), 1, round, o.machine.make(salt), by.key)
		require.NoError(t, err)
		return signed
	}
	take := func(what byte, v any) error {
		data, err := rlp.EncodeToBytes(v)
		require.NoError(t, err)
		return o.handle(gossip.Sighting, append([]byte{what}, data...))
	}
	evidence := func(by *operator, round uint64) *operators.Evidence {
		x, y := sign(by, round, 0).Header(), sign(by, round, 1).Header()
		e := &operators.Evidence{Height: 1, View: x.View}
		e.Hashes[0], e.Hashes[1], e.Signatures[0], e.Signatures[1] = x.Hash, y.Hash, x.Signature, y.Signature
		return e
	}
	require.False(t, o.row(gossip.Sighting).Flooded, "or a header would not be read again")
	require.NoError(t, take(sightedHeader, sign(cheat, 0, 1).Header()))
	o.rotation.app.witness.Observe(o.rotation.app.current(), &agreed.Block{Signed: sign(cheat, 0, 0), Leader: cheat.address(), Creator: agreed.VoterOf(cheat.keys.ConsensusKey)})
	for round := range uint64(300) {
		require.NoError(t, take(sightedHeader, sign(cheat, 1+round, 0).Header()))
	}
	require.NoError(t, take(sightedEvidence, evidence(&operator{key: stranger}, 0)))
	forged := evidence(cheat, 0)
	forged.Height++
	require.ErrorIs(t, take(sightedEvidence, forged), ErrGarbage)
	require.ErrorIs(t, take(sightedHeader, "nonsense"), ErrGarbage)
	require.NoError(t, take(99, "of a later version"))
	require.Empty(t, o.rotation.Evidence().Subblocks)

	take(sightedHeader, sign(cheat, 0, 1).Header())
	require.Len(t, o.rotation.Evidence().Subblocks, 1)
	for round := range uint64(20) {
		take(sightedEvidence, evidence(cheat, round))
	}
	take(sightedEvidence, evidence(o, 0))
	require.Len(t, o.rotation.Evidence().Subblocks, 17)
	require.Len(t, o.row(gossip.Sighting).Welcome(), 1, "one against each operator but its own")
}

// An operator signs another statement than the set's. Its peers notice, and keep evidence if it has signed theirs too.
func TestTwoStatementsAreNoticed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 2, atVersion2)
	o, cheat := c.ops[0], c.ops[1]
	c.start()
	c.reach(4)
	certificate, err := o.rotation.Certificate(2)
	require.NoError(t, err)
	show := func(statement client.Statement) {
		signature, err := certify.NewCollector(&certify.State{Statement: statement, Signers: certificate.Signers}).Sign(keys.Local(cheat.key))
		require.NoError(t, err)
		data, err := rlp.EncodeToBytes([]any{&statement, signature})
		require.NoError(t, err)
		require.NoError(t, o.row(gossip.Sighting).Handle(phantom{}, append([]byte{sightedStatement}, data...)))
	}
	show(certificate.Statement)
	require.Empty(t, o.rotation.Evidence().Votes)
	other := certificate.Statement
	other.Subblock[0]++
	show(other)
	found := o.rotation.Evidence().Votes
	require.Len(t, found, 1)
	require.Equal(t, []any{"TWO_STATEMENTS", cheat.address(), uint64(2)}, []any{found[0].Kind, found[0].Operator, found[0].Height})
}

// Two operators derive different statements, as after a faulty upgrade. Each logs both.
func TestDifferentStatementsAreLogged(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 2, atVersion2)
	var logged [2]atomic.Bool
	for i, o := range c.ops {
		o.prepare = func(m *fakeMachine, cfg *Config) {
			cfg.Log = log.NewLogger(log.LogfmtHandlerWithLevel(overheard{"Two statements for one height", &logged[i]}, log.LevelError))
			m.onCommit = func(context.Context, *sequence.Subblock, int) error {
				o.rotation.app.decided.After.Stated.Statement.Index += hexutil.Uint64(i)
				return nil
			}
		}
	}
	c.start()
	c.wait("both reports", func() bool { return logged[0].Load() && logged[1].Load() })
	c.noEvidence()
}

// overheard notes that a text was written. Upstream's capturing logger is not for concurrent use.
type overheard struct {
	text  string
	heard *atomic.Bool
}

func (o overheard) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(o.text)) {
		o.heard.Store(true)
	}
	return len(line), nil
}
