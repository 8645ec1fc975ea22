package mends

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-service/testutils"
	"github.com/ethereum-optimism/optimism/op-supernode/config"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/interoptest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// This file has a verifier with all its stores, over two chains whose blocks have messages. Chain 901 has a block each second, and
// 902 every other. After halfway, each block of 902 executes the messages of earlier blocks of 901, so that all are asked for.
// Two blocks of 902 also execute a message that nobody has sent.
const (
	genesisTime           = 1000
	halfway, end          = genesisTime + 20, genesisTime + 40
	forgedEarly, forgedAt = 5, 15 // blocks of 902
	forgedFrom            = 3     // the block of 901 that they name
)

var chain901, chain902 = eth.ChainIDFromUInt64(901), eth.ChainIDFromUInt64(902)

func sentLog(block uint64) *types.Log {
	return &types.Log{Address: common.Address{1}, Data: binary.BigEndian.AppendUint64(nil, block)}
}

// executing is the log by which a chain executes the first log of a block of 901.
func executing(block uint64, sent *types.Log) *types.Log {
	word := func(n uint64) []byte { return common.BigToHash(new(big.Int).SetUint64(n)).Bytes() }
	return &types.Log{
		Address: predeploys.CrossL2InboxAddr, Topics: []common.Hash{messages.ExecutingMessageEventTopic, crypto.Keccak256Hash(sent.Data)},
		Data: slices.Concat(common.BytesToHash(sent.Address[:]).Bytes(), word(block), word(0), word(genesisTime+block), word(901)),
	}
}

// storedChain derives its blocks by its deny list, as a virtual node does after each start.
type storedChain struct {
	chain_container.InteropChain // its other methods are not called
	id                           eth.ChainID
	blockTime                    uint64
	node                         *storedNode
	denied                       *chain_container.DenyList

	mu     sync.Mutex
	blocks []interoptest.Block
}

func (c *storedChain) logsOf(number uint64) (logs []*types.Log) {
	if number == 0 {
		return nil
	}
	logs = append(logs, sentLog(number))
	if c.id == chain901 {
		return logs
	}
	if number == forgedEarly || number == forgedAt {
		return append(logs, executing(forgedFrom, sentLog(0)))
	}
	if genesisTime+2*number > halfway {
		for source := uint64(1); source < 2*number; source++ {
			logs = append(logs, executing(source, sentLog(source)))
		}
	}
	return logs
}

// derive ends before a block of which the deny list says nothing.
func (c *storedChain) derive() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocks = nil
	var parent common.Hash
	for n := uint64(0); genesisTime+n*c.blockTime <= end; n++ {
		b := interoptest.Block{Ref: eth.BlockRef{Number: n, ParentHash: parent, Time: genesisTime + n*c.blockTime}, Logs: c.logsOf(n)}
		b.Ref.Hash = crypto.Keccak256Hash([]byte(c.id.String()), parent[:])
		replaced, err := c.denied.Contains(n, b.Ref.Hash)
		if err != nil {
			return
		}
		if replaced {
			b.Ref.Hash, b.Logs = crypto.Keccak256Hash(b.Ref.Hash[:]), nil
		}
		c.blocks, parent = append(c.blocks, b), b.Ref.Hash
	}
}

func (c *storedChain) find(is func(eth.BlockRef) bool) (interoptest.Block, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.blocks, func(b interoptest.Block) bool { return is(b.Ref) }); i >= 0 {
		return c.blocks[i], nil
	}
	return interoptest.Block{}, ethereum.NotFound
}

func (c *storedChain) at(number uint64) (interoptest.Block, error) {
	return c.find(func(r eth.BlockRef) bool { return r.Number == number })
}

func (c *storedChain) ID() eth.ChainID                      { return c.id }
func (c *storedChain) BlockTime() uint64                    { return c.blockTime }
func (c *storedChain) PauseAndStopVN(context.Context) error { return nil }
func (c *storedChain) Resume(context.Context) error         { return nil }
func (c *storedChain) WaitReady(context.Context) error      { return nil }

func (c *storedChain) SyncStatus(context.Context) (*eth.SyncStatus, error) {
	return &eth.SyncStatus{}, nil
}

func (c *storedChain) FirstSafeHeadTimestamp(context.Context) (uint64, error) {
	return max(genesisTime, c.node.first), nil
}

func (c *storedChain) TimestampToBlockNumber(_ context.Context, ts uint64) (uint64, error) {
	if ts < genesisTime {
		return 0, errors.New("before the genesis")
	}
	return (ts - genesisTime) / c.blockTime, nil
}

func (c *storedChain) BlockNumberToTimestamp(_ context.Context, number uint64) (uint64, error) {
	return genesisTime + number*c.blockTime, nil
}

func (c *storedChain) OptimisticAt(_ context.Context, ts uint64) (l2, l1 eth.BlockID, err error) {
	if ts > c.node.safe {
		return l2, l1, ethereum.NotFound
	}
	b, err := c.at((ts - genesisTime) / c.blockTime)
	return b.Ref.ID(), c.node.l1.block(ts / perL1).ID(), err
}

func (c *storedChain) OutputV0AtBlockNumber(_ context.Context, number uint64) (*eth.OutputV0, error) {
	if c.id == chain901 && number < c.node.bodies {
		return nil, errors.New("pruned history unavailable")
	}
	b, err := c.at(number)
	return &eth.OutputV0{BlockHash: b.Ref.Hash}, err
}

func (c *storedChain) FetchReceipts(ctx context.Context, id eth.BlockID) (eth.BlockInfo, optypes.Receipts, error) {
	if c.id == chain901 && id.Number < c.node.pruned {
		return nil, nil, ethereum.NotFound
	}
	return archive{c}.FetchReceipts(ctx, id.Hash)
}

// archive is a client of a chain that prunes nothing.
type archive struct{ chain *storedChain }

func (a archive) FetchReceipts(_ context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	b, err := a.chain.find(func(r eth.BlockRef) bool { return r.Hash == hash })
	if err != nil {
		return nil, nil, err
	}
	receipts, err := optypes.FromGethReceipts(types.Receipts{{Logs: b.Logs}})
	return &testutils.MockBlockInfo{InfoHash: hash, InfoParentHash: b.Ref.ParentHash, InfoNum: b.Ref.Number, InfoTime: b.Ref.Time}, receipts, err
}

func (c *storedChain) PayloadByHash(_ context.Context, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error) {
	b, err := c.find(func(r eth.BlockRef) bool { return r.Hash == hash })
	return &eth.ExecutionPayloadEnvelope{ExecutionPayload: &eth.ExecutionPayload{BlockHash: hash, ParentHash: b.Ref.ParentHash}}, err
}

func (c *storedChain) HasDeniedAtOrAfterTimestamp(uint64) (bool, error) { return false, nil }

func (c *storedChain) PruneDeniedAtOrAfterTimestamp(uint64) (map[uint64][]common.Hash, error) {
	return nil, nil
}

func (c *storedChain) InvalidateBlock(_ context.Context, number uint64, hash common.Hash, ts uint64, state, passer eth.Bytes32, _ *eth.ExecutionPayloadEnvelope) (bool, error) {
	defer c.derive()
	return true, c.denied.Add(number, hash, ts, state, passer)
}

// storedNode is a verifier on a directory. It runs on synctest's clock.
type storedNode struct {
	*interop.Interop
	dir    string
	safe   uint64 // the timestamp up to which its chains are derived
	pruned uint64 // its client of 901 lacks the receipts below this block
	bodies uint64 // and the whole blocks below this one
	spare  bool   // it has another client of 901
	hosts  []eth.ChainID
	first  uint64 // the timestamp at which it begins without results, after a backfill; 0: the genesis

	l1      *forkingL1
	chains  map[eth.ChainID]*storedChain
	crashed any
	stop    func()
}

func (n *storedNode) start(t *testing.T) error {
	n.l1, n.chains = &forkingL1{head: end}, map[eth.ChainID]*storedChain{}
	var closers []func() error
	n.stop = func() {
		for _, closer := range slices.Backward(closers) {
			require.NoError(t, closer())
		}
		closers = nil
	}
	t.Cleanup(n.stop)
	set, hosted := map[eth.ChainID]chain_container.InteropChain{}, map[eth.ChainID]chain_container.InteropChain{}
	for i, id := range []eth.ChainID{chain901, chain902} {
		denied, err := chain_container.OpenDenyList(filepath.Join(n.dir, id.String()))
		if err != nil {
			return err
		}
		closers = append(closers, denied.Close)
		c := &storedChain{id: id, blockTime: uint64(i + 1), node: n, denied: denied}
		c.derive()
		n.chains[id], set[id] = c, c
		if n.hosts == nil || slices.Contains(n.hosts, id) {
			hosted[id] = c
		}
	}
	var err error
	if n.Interop, err = interop.New(oplog.FromGeth(testflags.Log(t)), genesisTime, interoptest.SetOf(t, set, 0), hosted, n.dir, n.l1, interop.DefaultLogBackfillDepth, nil); err != nil {
		return err
	}
	spare := config.SpareReceipts{}
	if n.spare {
		spare[chain901] = archive{n.chains[chain901]}
	}
	n.Guard(spare)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer func() { n.crashed = recover() }()
		_ = n.Start(ctx) // Faults tells why it has ended
	})
	closers = append(closers, func() error {
		cancel()
		running.Wait()
		return n.Stop(ctx)
	})
	return nil
}

// runs starts a node, and gives it the time for all that it can do.
func (n *storedNode) runs(t *testing.T) {
	t.Helper()
	require.NoError(t, n.start(t))
	n.settle()
}

func (n *storedNode) settle() {
	time.Sleep(3 * time.Minute)
	synctest.Wait()
}

// verified is the newest timestamp that it calls safe, or 0.
func (n *storedNode) verified() uint64 {
	_, ts, _ := n.LatestVerifiedL2Block(chain902)
	return ts
}

// results has its safe blocks, and all that it says of each timestamp. It leaves out errors.
func (n *storedNode) results() map[string]any {
	all := map[string]any{}
	for ts := uint64(genesisTime); ts <= end; ts++ {
		if result, _, err := n.VerifiedResultAtTimestamp(ts); err == nil {
			all[fmt.Sprint("result of ", ts)] = result
		}
	}
	for id := range n.chains {
		if block, ts, err := n.LatestVerifiedL2Block(id); err == nil && block != (eth.BlockID{}) {
			all[fmt.Sprint("safe block of ", id, " at ", ts)] = block
		}
	}
	return all
}

// halfwayDir has the stores of a sound node that has verified the first half.
func halfwayDir(t *testing.T) string {
	n := &storedNode{dir: t.TempDir(), safe: halfway}
	n.runs(t)
	require.EqualValues(t, halfway, n.verified())
	n.stop()
	return n.dir
}

// soundResults has what a sound node says at any time.
func soundResults(t *testing.T) map[string]any {
	n := &storedNode{dir: t.TempDir(), safe: end}
	n.runs(t)
	defer n.stop()
	require.EqualValues(t, end, n.verified())
	require.Empty(t, n.Faults())
	for number, b := range n.chains[chain902].blocks[1:] {
		require.Equal(t, number+1 == forgedEarly || number+1 == forgedAt, len(b.Logs) == 0, "whether block %d is replaced", number+1)
	}
	all := n.results()
	for ts := uint64(genesisTime); ts <= end; ts++ {
		for id, block := range all[fmt.Sprint("result of ", ts)].(interop.VerifiedResult).L2Heads {
			all[fmt.Sprint("safe block of ", id, " at ", ts)] = block
		}
	}
	return all
}

func (n *storedNode) agreesWith(t *testing.T, sound map[string]any) {
	t.Helper()
	for what, said := range n.results() {
		require.Equal(t, sound[what], said, what)
	}
}
