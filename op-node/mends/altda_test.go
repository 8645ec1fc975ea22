package mends

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-alt-da/bindings"
	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/metrics"
	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-node/rollup/driver"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// batch is a batch's data, with the L1 block that has its commitment.
type batch struct {
	data     string
	postedIn uint64
}

func (b batch) commitment() altda.CommitmentData { return altda.NewKeccak256Commitment([]byte(b.data)) }

// daBlock is a block of a daL1.
type daBlock struct {
	ref                          eth.L1BlockRef
	posted, challenged, resolved []batch
}

// daL1 is an L1 with a challenge contract.
type daL1 struct {
	driver.L1Chain // its other methods are not called
	cfg            altda.Config
	blocks         []*daBlock
	byHash         map[common.Hash]*daBlock // also the orphans
	fails          func() bool
}

func newDAL1(challengeWindow, resolveWindow uint64) *daL1 {
	l := &daL1{byHash: map[common.Hash]*daBlock{}, fails: func() bool { return false }}
	l.cfg = altda.Config{CommitmentType: altda.Keccak256CommitmentType, ChallengeWindow: challengeWindow, ResolveWindow: resolveWindow}
	l.add(&daBlock{})
	return l
}

func (l *daL1) head() uint64 { return uint64(len(l.blocks) - 1) }

func (l *daL1) add(b *daBlock) {
	b.ref = eth.L1BlockRef{Number: uint64(len(l.blocks)), Hash: crypto.Keccak256Hash(fmt.Append(nil, len(l.byHash)))}
	if len(l.blocks) > 0 {
		b.ref.ParentHash = l.blocks[l.head()].ref.Hash
	}
	l.blocks = append(l.blocks, b)
	l.byHash[b.ref.Hash] = b
}

var errL1Fails = errors.New("L1 fails")

func (l *daL1) L1BlockRefByNumber(_ context.Context, n uint64) (eth.L1BlockRef, error) {
	switch {
	case l.fails():
		return eth.L1BlockRef{}, errL1Fails
	case n > l.head():
		return eth.L1BlockRef{}, ethereum.NotFound
	}
	return l.blocks[n].ref, nil
}

func (l *daL1) L1BlockRefByHash(_ context.Context, hash common.Hash) (eth.L1BlockRef, error) {
	return l.byHash[hash].ref, nil
}

func resolution(b batch) (*types.Transaction, error) {
	contract, err := bindings.DataAvailabilityChallengeMetaData.GetAbi()
	if err != nil {
		return nil, err
	}
	call, err := contract.Pack("resolve", new(big.Int).SetUint64(b.postedIn), b.commitment().Encode(), []byte(b.data))
	return types.NewTx(&types.LegacyTx{Data: call}), err
}

func (l *daL1) InfoAndTxsByHash(_ context.Context, hash common.Hash) (_ eth.BlockInfo, txs types.Transactions, _ error) {
	if l.fails() {
		return nil, nil, errL1Fails
	}
	for _, b := range l.byHash[hash].resolved {
		tx, err := resolution(b)
		if err != nil {
			return nil, nil, err
		}
		txs = append(txs, tx)
	}
	return nil, txs, nil
}

func (l *daL1) FetchReceipts(_ context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	contract, err := bindings.DataAvailabilityChallengeMetaData.GetAbi()
	if err != nil || l.fails() {
		return nil, nil, errors.Join(err, ethereum.NotFound) // what an L1 node says of a block that it has yet to index
	}
	block := l.byHash[hash]
	var logs []*types.Log
	for i, b := range slices.Concat(block.resolved, block.challenged) {
		status := altda.ChallengeActive
		if i < len(block.resolved) {
			status = altda.ChallengeResolved
		}
		data, err1 := contract.Events[altda.ChallengeStatusEventName].Inputs.NonIndexed().Pack(b.commitment().Encode(), uint8(status))
		tx, err2 := resolution(b)
		if err := errors.Join(err1, err2); err != nil {
			return nil, nil, err
		}
		topics := []common.Hash{altda.ChallengeStatusEventABIHash, common.BigToHash(new(big.Int).SetUint64(b.postedIn))}
		logs = append(logs, &types.Log{Topics: topics, Data: data, TxIndex: uint(i), TxHash: tx.Hash()})
	}
	return nil, optypes.Receipts{{Receipt: types.Receipt{Status: types.ReceiptStatusSuccessful, Logs: logs}}}, nil
}

// fate returns the L1 block in which a batch was challenged, 0 if in none, and whether that is resolved.
func (l *daL1) fate(b batch) (challengedIn uint64, resolved bool) {
	for _, block := range l.blocks[b.postedIn:] {
		if slices.Contains(block.challenged, b) {
			challengedIn = block.ref.Number
		}
		resolved = resolved || slices.Contains(block.resolved, b)
	}
	return challengedIn, resolved
}

func (l *daL1) expired(b batch) bool {
	challengedIn, resolved := l.fate(b)
	return challengedIn != 0 && !resolved && challengedIn+l.cfg.ResolveWindow <= l.head()
}

// counting are the batches that the specification derives from the blocks up to some number.
func (l *daL1) counting(upTo uint64) (batches []batch) {
	for _, block := range l.blocks[:upTo+1] {
		batches = append(batches, slices.DeleteFunc(slices.Clone(block.posted), l.expired)...)
	}
	return batches
}

// addRandom adds a block with whatever the contract allows.
func (l *daL1) addRandom(t *testing.T, rng *rand.Rand, server altda.DAStorage) {
	b := &daBlock{}
	l.add(b)
	now := b.ref.Number
	if quiet := now/16%3 == 2; !quiet { // the batcher is away at times
		for range rng.IntN(3) {
			posted := batch{fmt.Sprint(rng.Uint64()), now}
			_, err := server.SetInput(t.Context(), []byte(posted.data))
			require.NoError(t, err)
			b.posted = append(b.posted, posted)
		}
	}
	for _, earlier := range l.blocks[now-min(now, l.cfg.ChallengeWindow+l.cfg.ResolveWindow):] {
		for _, posted := range earlier.posted {
			challengedIn, resolved := l.fate(posted)
			challengeable := challengedIn == 0 && now <= posted.postedIn+l.cfg.ChallengeWindow
			resolvable := challengedIn != 0 && !resolved && now <= challengedIn+l.cfg.ResolveWindow
			if challengeable && rng.IntN(20) == 0 {
				b.challenged = append(b.challenged, posted)
			}
			if resolvable && rng.IntN(8) == 0 {
				b.resolved = append(b.resolved, posted)
			}
		}
	}
}

// commitments are the data of an L1 block's batcher transactions.
type commitments []batch

func (c *commitments) Next(context.Context) (eth.Data, error) {
	if len(*c) == 0 {
		return nil, io.EOF
	}
	next := (*c)[0]
	*c = (*c)[1:]
	return next.commitment().TxData(), nil
}

// daNode reads a daL1 through upstream's data source, as the pipeline does.
type daNode struct {
	t       *testing.T
	l1      *daL1
	server  altda.DAStorage
	da      driver.AltDAIface
	origin  *daBlock
	source  derive.DataIter // nil: the origin is read
	derived []batch
	// signalled is the finalizer's L1 block, and final the one up to which the engine has finalized the batches.
	signalled, final uint64
}

func (n *daNode) start() {
	n.da = altda.Track(altda.NewAltDAWithStorage(oplog.NewLogger(oplog.DiscardHandler()), n.l1.cfg, n.server, &altda.NoopMetrics{}))
	n.signalled = 0
	n.da.OnFinalizedHeadSignal(func(ref eth.L1BlockRef) { n.signalled = max(n.signalled, ref.Number) })
	n.reset()
}

func (n *daNode) upTo(l1 uint64) (batches []batch) {
	for _, b := range n.derived {
		if b.postedIn <= l1 {
			batches = append(batches, b)
		}
	}
	return batches
}

// reset resumes after the finalized batches.
func (n *daNode) reset() {
	n.derived = n.upTo(n.final)
	n.origin, n.source = n.l1.blocks[n.final], nil
	require.ErrorIs(n.t, n.da.Reset(n.t.Context(), n.origin.ref, eth.SystemConfig{}), io.EOF)
}

// step says whether there was anything to do.
func (n *daNode) step() bool {
	if n.source == nil {
		if n.origin.ref.Number >= n.l1.head() {
			return false
		}
		n.final = max(n.final, min(n.signalled, n.origin.ref.Number))
		next := n.l1.blocks[n.origin.ref.Number+1]
		if next.ref.ParentHash != n.origin.ref.Hash {
			n.reset()
			return true
		}
		posted := commitments(next.posted)
		n.origin, n.source = next, derive.NewAltDADataSource(oplog.NewLogger(oplog.DiscardHandler()), &posted, n.l1, n.da, 1000, next.ref)
	}
	data, err := n.source.Next(n.t.Context())
	switch {
	case err == nil:
		n.derived = append(n.derived, batch{string(data), n.origin.ref.Number})
	case errors.Is(err, io.EOF):
		n.source = nil
	case errors.Is(err, derive.ErrReset):
		n.reset()
	case !errors.Is(err, derive.NotEnoughData):
		require.ErrorIs(n.t, err, derive.ErrTemporary)
	}
	return true
}

// A seed draws batches, challenges, resolutions, reorgs and failures of L1, and a node's pace, resets, restarts and signals of finality.
func TestBatchesDependOnL1Alone(t *testing.T) {
	dropped := 0
	for _, seed := range testflags.Seeds(200) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		l1 := newDAL1(2+rng.Uint64N(8), 2+rng.Uint64N(8))
		n := &daNode{t: t, l1: l1, server: altda.NewMockDAClient(oplog.NewLogger(oplog.DiscardHandler()))}
		n.start()
		var l1Final uint64
		var lastReorg common.Hash // the head after it
		grow := func(blocks uint64) {
			for range blocks {
				l1.addRandom(t, rng, n.server)
			}
			l1Final = l1.head() - min(l1.head(), 4)
		}
		grow(rng.Uint64N(60)) // before the node syncs
		for range 150 {
			switch rng.IntN(12) {
			case 0:
				n.reset()
			case 1:
				n.start()
			case 2:
				depth := rng.Uint64N(l1.head() - l1Final + 1)
				l1.blocks = l1.blocks[:l1.head()+1-depth]
				grow(depth + 1)
				lastReorg = l1.blocks[l1.head()].ref.Hash
			case 3, 4, 5:
				grow(1)
			case 6, 7, 8:
				n.da.Finalize(l1.blocks[l1Final].ref)
			case 9:
				for n.step() {
				}
				require.Equal(t, l1.counting(l1.head()), n.derived, "seed %d: at L1's head", seed)
				lastReorg = common.Hash{}
			}
			l1.fails = func() bool { return rng.IntN(10) == 0 }
			for range rng.IntN(40) {
				before := len(n.derived)
				n.step()
				if len(n.derived) > before && lastReorg == (common.Hash{}) {
					require.False(t, l1.expired(n.derived[before]), "seed %d: a dropped batch is derived, if only for a while", seed)
				}
			}
			require.Equal(t, l1.counting(n.final), n.upTo(n.final), "seed %d: the finalized batches", seed)
		}

		l1.fails = func() bool { return false }
		last := l1.head()
		for range l1.cfg.ChallengeWindow + l1.cfg.ResolveWindow + 2 {
			l1.add(&daBlock{})
			n.da.Finalize(l1.blocks[l1.head()].ref)
			for n.step() {
			}
		}
		require.GreaterOrEqual(t, n.final, last, "seed %d: finality goes on", seed)
		require.Equal(t, l1.counting(l1.head()), n.derived, "seed %d: at the end", seed)
		for _, b := range l1.blocks {
			dropped += len(b.posted)
		}
		dropped -= len(n.derived)
	}
	require.True(t, dropped > 0 || testflags.OneSeed())
}

// L1's finalized block is past the expiry, as for any node that syncs.
func TestFinalityErasesNoChallengeThatIsStillNeeded(t *testing.T) {
	const postedIn, challengedIn, window = 18, 22, 16
	ctx, silent := t.Context(), oplog.NewLogger(oplog.DiscardHandler())
	l1 := newDAL1(window, window)
	for range 80 {
		l1.add(&daBlock{})
	}
	server, state := altda.NewMockDAClient(silent), altda.NewState(silent, &altda.NoopMetrics{}, l1.cfg)
	da := altda.NewAltDAWithState(silent, l1.cfg, server, &altda.NoopMetrics{}, state)
	commitment, err := server.SetInput(ctx, []byte("a batch"))
	require.NoError(t, err)
	read := func() error {
		require.NoError(t, da.AdvanceL1Origin(ctx, l1, l1.blocks[postedIn].ref.ID()))
		_, err := da.GetInput(ctx, l1, commitment, l1.blocks[postedIn].ref)
		return err
	}

	require.NoError(t, read())
	state.CreateChallenge(commitment, l1.blocks[challengedIn].ref.ID(), postedIn)
	require.ErrorIs(t, da.AdvanceL1Origin(ctx, l1, l1.blocks[challengedIn+window].ref.ID()), altda.ErrReorgRequired)
	require.ErrorIs(t, da.Reset(ctx, l1.blocks[0].ref, eth.SystemConfig{}), io.EOF)
	da.Finalize(l1.blocks[l1.head()].ref)
	require.ErrorIs(t, read(), altda.ErrExpiredChallenge)
}

// Anybody can have a contract resolve a challenge, with a transaction that has no data.
func TestResolutionWithoutCall(t *testing.T) {
	_, err := altda.DecodeResolvedInput(nil)
	require.Error(t, err)
}

// epochL2 is an engine with one block for each block of L1.
type epochL2 struct {
	labeledL2
	l1 *daL1
}

func (l *epochL2) ref(n uint64) eth.L2BlockRef {
	ref := l2Block(n)
	ref.L1Origin, ref.SequenceNumber = l.l1.blocks[n].ref.ID(), 0
	return ref
}

func (l *epochL2) L2BlockRefByHash(_ context.Context, hash common.Hash) (eth.L2BlockRef, error) {
	return l.ref(uint64(hash[1])), nil
}

func (l *epochL2) L2BlockRefByLabel(_ context.Context, label eth.BlockLabel) (eth.L2BlockRef, error) {
	return l.ref(l.labels[label]), nil
}

// Derivation lags behind the unsafe head by more than all windows. Upstream's reset then keeps nearly all safe blocks.
func TestResetDropsAllThatCanBeChallenged(t *testing.T) {
	for commitments, want := range map[altda.CommitmentType]uint64{altda.Keccak256CommitmentType: wasFinalized, altda.GenericCommitmentType: wasSafe - 1} {
		silent := oplog.NewLogger(oplog.DiscardHandler())
		l1 := newDAL1(4, 4)
		l1.cfg.CommitmentType = commitments
		for range wasUnsafe {
			l1.add(&daBlock{})
		}
		l2 := &epochL2{l1: l1}
		l2.labels = map[eth.BlockLabel]uint64{eth.Unsafe: wasUnsafe, eth.Safe: wasSafe, eth.Finalized: wasFinalized}
		l2.wentBack = map[eth.BlockLabel]bool{}
		cfg := &rollup.Config{BlockTime: 1, SeqWindowSize: 4, AltDAConfig: &rollup.AltDAConfig{DAChallengeWindow: 4, DAResolveWindow: 4}}
		events := event.NewGlobalSynchronous(t.Context())
		sys := event.NewSystem(silent, events)
		driver.NewDriver(sys, events, &driver.Config{}, cfg, nil, nil, l2, l1, nil, nil, nil, silent, metrics.NewMetrics("", nil),
			nil, safedb.Disabled, &sync.Config{}, nil, altda.NewAltDAWithStorage(silent, l1.cfg, nil, &altda.NoopMetrics{}), nil)

		sys.Register("test", nil).Emit(t.Context(), rollup.ResetEvent{})
		require.NoError(t, events.Drain())
		require.Equal(t, want, l2.labels[eth.Safe], "commitments of type %d", commitments)
	}
}
