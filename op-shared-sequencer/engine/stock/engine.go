package stock

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"

	beacon "github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"
	consensus "github.com/ethereum/go-ethereum/consensus/beacon"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto/kzg4844"
	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// Config says where the client is.
type Config struct {
	Rollup *rollup.Config
	Auth   string // URL of the Engine API
	JWT    [32]byte
	Public string // URL of the public JSON-RPC. WebSocket is the cheapest
	Log    log.Logger
	// Differences is a directory for both sides of blocks that the client executes in another way. Empty: none.
	Differences string
	// Differs is told of a difference that shows only after its block was sealed: in the state. May be nil.
	Differs func(error)
	engine.Options
}

// Engine is an engine.Engine over a stock client.
type Engine struct {
	*engine.Client
	log    log.Logger
	public jsonrpc.Client
	config *params.ChainConfig
	states *states
	chain  *core.BlockChain
	pool   *txpool.TxPool
	mirror *mirror // the pool's only part
	news   *news
	unread *unread
	cold   *cold
	front  *front
	opened atomic.Pointer[types.Header] // of the last session
	miner  *miner.Miner
	stop   context.CancelFunc
	done   sync.WaitGroup

	rollup      *rollup.Config
	differences *differences
	differed    atomic.Bool // the client has had other results than op-node, since its start
	unaudited   chan *sealed

	headMu sync.Mutex // of the chain

	mu     sync.Mutex
	open   map[*local.Session]*eth.PayloadAttributes
	sealed lru.BasicLRU[common.Hash, *sealed]
}

var _ engine.Engine = (*Engine)(nil)

// sealed is a block that the client has made of a session.
type sealed struct {
	payload *eth.ExecutionPayloadEnvelope
	on      *layer // the state that it was run on here; nil: the client has other results
	changed values
	block   *types.Block // nil if on is
	stored  atomic.Bool  // the client has validated it, and so has it for the first Insert
}

// maxSealed is how many sealed blocks are kept for Insert. A slot seals one.
const maxSealed = 4

// backend is what op-geth's miner works with.
type backend struct{ e *Engine }

func (b backend) BlockChain() *core.BlockChain { return b.e.chain }
func (b backend) TxPool() *txpool.TxPool       { return b.e.pool }

// Dial connects to a client. It waits for the client as engine.Dial does.
func Dial(ctx context.Context, cfg Config) (*Engine, error) {
	cfg.Standard = true
	c, err := engine.Dial(ctx, cfg.Log, cfg.Rollup, cfg.Auth, cfg.JWT, cfg.Options)
	if err != nil {
		return nil, err
	}
	e := &Engine{
		Client: c, log: cfg.Log.New("chain", c.Chain()), config: ChainConfig(cfg.Rollup),
		open: map[*local.Session]*eth.PayloadAttributes{}, sealed: lru.NewBasicLRU[common.Hash, *sealed](maxSealed), news: newNews(), unread: newUnread(),
		rollup: cfg.Rollup, differences: newDifferences(cfg.Differences, cfg.Log.New("chain", c.Chain())),
		unaudited: make(chan *sealed, maxSealed), cold: newCold(),
	}
	e.front = &front{e: e}
	if err := e.start(ctx, cfg); err != nil {
		e.Close()
		return nil, e.Wrap("start", err)
	}
	return e, nil
}

func (e *Engine) start(ctx context.Context, cfg Config) (err error) {
	if e.public, err = e.connect(ctx, cfg); err != nil {
		return err
	}
	genesis, err := e.header(ctx, "eth_getBlockByNumber", hexutil.Uint64(0))
	if isPruned(err) { // op-geth's chain needs a block 0, but no block that is built here reads it
		genesis, err = &types.Header{Number: new(big.Int), Difficulty: new(big.Int)}, nil
	}
	if err != nil {
		return err
	}
	forUsers, err := jsonrpc.Dial(ctx, cfg.Public, jsonrpc.Options{})
	if err != nil {
		return fmt.Errorf("a second connection to the public RPC: %s", explain(err))
	}
	e.front.users = newUsers(e, forUsers)
	e.states = newStates()
	e.states.canonical(genesis.Root, genesis.Hash())
	if e.chain, err = core.NewRemoteChain(e.config, consensus.New(nil), genesis, e.stateAt); err != nil {
		return err
	}
	head, err := e.Head(ctx)
	if err != nil {
		return err
	}
	if err := e.follow(ctx, head.Hash); err != nil {
		return err
	}
	if err := e.openPool(); err != nil {
		return err
	}
	e.miner = miner.New(backend{e}, miner.Config{GasPrice: new(big.Int)}, consensus.New(nil)) // the client's pool sets the least tip
	running, stop := context.WithCancel(context.Background())
	e.stop = stop
	e.done.Go(func() { e.watchNews(running, cfg.Public) })
	e.done.Go(func() { e.watchPool(running) })
	e.done.Go(func() { e.watchRoots(running) })
	e.done.Go(func() { e.watchUnread(running) })
	e.done.Go(func() { e.watchCold(running) })
	e.done.Go(func() { e.watchAudits(running, cfg.Differs) })
	// The trusted setup takes seconds to load, and else a slot would wait for that when a user calls the point evaluation
	// precompile. Only the C library can fail.
	e.done.Go(func() { _ = kzg4844.UseCKZG(false) })
	return nil
}

// Close ends the connections. The client runs on.
func (e *Engine) Close() {
	e.differences.close()
	if e.stop != nil {
		e.stop()
	}
	if e.public != nil {
		e.public.Close()
	}
	if e.front.users != nil {
		e.front.users.Close()
	}
	e.done.Wait()
	if e.pool != nil {
		_ = e.pool.Close()
	}
	if e.miner != nil {
		e.miner.Close()
	}
	e.Client.Close()
}

// ChainConfig has the rules of a rollup for execution.
func ChainConfig(r *rollup.Config) *params.ChainConfig {
	c := *params.OptimismTestConfig
	c.ChainID = r.L2ChainID
	c.RegolithTime, c.CanyonTime, c.ShanghaiTime = r.RegolithTime, r.CanyonTime, r.CanyonTime
	c.EcotoneTime, c.CancunTime, c.FjordTime, c.GraniteTime = r.EcotoneTime, r.EcotoneTime, r.FjordTime, r.GraniteTime
	c.HoloceneTime, c.IsthmusTime, c.PragueTime = r.HoloceneTime, r.IsthmusTime, r.IsthmusTime
	c.JovianTime, c.KarstTime, c.LagoonTime = r.JovianTime, r.KarstTime, r.LagoonTime
	if o := r.ChainOpConfig; o != nil {
		c.Optimism = &params.OptimismConfig{
			EIP1559Elasticity: o.EIP1559Elasticity, EIP1559Denominator: o.EIP1559Denominator, EIP1559DenominatorCanyon: o.EIP1559DenominatorCanyon,
		}
	}
	return &c
}

func (e *Engine) header(ctx context.Context, method string, arg any) (*types.Header, error) {
	var h *types.Header
	if err := e.public.CallContext(ctx, &h, method, arg, false); err != nil {
		return nil, err
	}
	if h == nil {
		return nil, fmt.Errorf("%s %v: %w", method, arg, engine.ErrNotFound)
	}
	return h, nil
}

// follow makes a block of the client the head of what is known here.
func (e *Engine) follow(ctx context.Context, hash common.Hash) error {
	if head := e.chain.CurrentBlock(); head.Hash() == hash {
		e.states.canonical(head.Root, hash)
		return nil
	}
	b, err := e.block(ctx, hash)
	if err != nil {
		return err
	}
	if err := e.ancestors(ctx, b); err != nil {
		return err
	}
	e.headMu.Lock() // not while the client is asked, which may hang
	defer e.headMu.Unlock()
	e.states.canonical(b.Root(), hash)
	if engine.IsPassive(ctx) && b.NumberU64() < e.chain.CurrentBlock().Number.Uint64() {
		e.chain.AddRemoteHeader(b.Header())
		return nil
	}
	e.chain.SetRemoteHead(b)
	e.auditLater(hash)
	return nil
}

// block asks the client only for blocks that were not run here.
func (e *Engine) block(ctx context.Context, hash common.Hash) (*types.Block, error) {
	e.mu.Lock()
	b, ok := e.sealed.Get(hash)
	e.mu.Unlock()
	if ok && b.block != nil && b.block.Hash() == hash {
		return b.block, nil
	}
	payload, err := e.Payload(ctx, hash)
	if err != nil {
		return nil, err
	}
	p := payload.ExecutionPayload
	return beacon.ExecutableDataToBlock(local.ExecutableData(p), []common.Hash{}, payload.ParentBeaconBlockRoot, requestsOf(e.config, uint64(p.Timestamp)), e.config)
}

// requestsOf has the consensus layer requests of an OP Stack block: none, and since Isthmus an empty list.
func requestsOf(c *params.ChainConfig, time uint64) [][]byte {
	if c.IsIsthmus(time) {
		return [][]byte{}
	}
	return nil
}

// ancestorsTime bounds a read for which the chain's reconciler, which has no deadline, may hold its lease.
const ancestorsTime = 4 * readTime

// ancestors reads the headers that BLOCKHASH can ask for in the block after this one, as far as they are not known.
// Without them it would give zero.
func (e *Engine) ancestors(ctx context.Context, b *types.Block) error {
	want, number := b.ParentHash(), b.NumberU64() // of the block above the next one
	last := number - min(number, 256)
	for ; number > last; number-- {
		h := e.chain.GetHeader(want, number-1)
		if h == nil {
			break
		}
		want = h.ParentHash
	}
	calls := make([]rpc.BatchElem, number-last)
	if len(calls) == 0 {
		return nil
	}
	headers := make([]*types.Header, len(calls))
	for i := range calls {
		calls[i] = rpc.BatchElem{Method: "eth_getBlockByNumber", Args: []any{hexutil.Uint64(number - 1 - uint64(i)), false}, Result: &headers[i]}
	}
	ctx, cancel := context.WithTimeout(ctx, ancestorsTime)
	defer cancel()
	if err := e.public.BatchCallContext(ctx, calls); err != nil {
		return fmt.Errorf("%w: %w", engine.ErrUnavailable, err)
	}
	for i, h := range headers {
		if calls[i].Error != nil {
			return calls[i].Error
		}
		if h == nil || h.Hash() != want {
			return fmt.Errorf("%w: the client's block %d is not the ancestor %s", engine.ErrUnknownParent, number-1-uint64(i), want)
		}
		e.chain.AddRemoteHeader(h)
		want = h.ParentHash
	}
	return nil
}

// Wrap adds the chain and what was done to an error.
func (e *Engine) Wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("chain %s: %s: %w", e.Chain(), what, err)
}

// Ended forgets a session.
func (e *Engine) Ended(s *local.Session) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.open, s)
}

func (e *Engine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.openSession(ctx, parent, attrs)
	if err != nil {
		return nil, e.Wrap(fmt.Sprintf("open on %s", parent), err)
	}
	return s, nil
}

func (e *Engine) openSession(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (*session, error) {
	if err := e.readable(ctx, parent); err != nil {
		return nil, err
	}
	e.readRings(ctx, parent.Number, attrs)
	h := &host{Engine: e}
	s, err := local.Open(ctx, h, e.miner, e.config, parent.Hash, attrs)
	if err != nil {
		return nil, err
	}
	h.runner = runnerOf(s.Miner.Reader())
	e.opened.Store(h.runner.header)
	nudge(e.cold.wake)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.open[s] = attrs
	return &session{s, h.batches, e, h}, nil
}

// readable makes the parent canonical, if it is not: clients do not give the state of other blocks.
func (e *Engine) readable(ctx context.Context, parent eth.BlockID) error {
	at, err := e.Block(ctx, parent.Number)
	if err != nil && !errors.Is(err, engine.ErrNotFound) {
		return err
	}
	if at.Hash != parent.Hash {
		if engine.IsPassive(ctx) { // a rewind may have taken it back
			return fmt.Errorf("%w: the client's chain does not have that block now", engine.ErrUnavailable)
		}
		if err := e.Client.SetHead(ctx, parent.Hash, common.Hash{}, common.Hash{}); err != nil {
			if errors.Is(err, engine.ErrNotFound) {
				return fmt.Errorf("%w: %w", engine.ErrUnknownParent, err)
			}
			return err
		}
	}
	return e.follow(ctx, parent.Hash)
}

// Insert gives a sealed block to the client, which does not store what it has built.
func (e *Engine) Insert(ctx context.Context, hash common.Hash) error {
	e.mu.Lock()
	b, ok := e.sealed.Get(hash)
	e.mu.Unlock()
	if !ok {
		_, err := e.BlockByHash(ctx, hash)
		return err
	}
	if !b.stored.Swap(false) {
		if err := e.Import(ctx, b.payload); err != nil {
			return err
		}
	}
	if b.on != nil {
		e.news.inserted.Store(new(b.block.Transactions()))
		e.states.grow(b.on, common.Hash(b.payload.ExecutionPayload.StateRoot), b.changed)
	}
	return nil
}

func (e *Engine) SetHead(ctx context.Context, head, safe, finalized common.Hash) error {
	if err := e.Client.SetHead(ctx, head, safe, finalized); err != nil {
		return err
	}
	return e.follow(ctx, head)
}

// Find asks the public RPC, as the authenticated one of some clients does not serve it.
func (e *Engine) Find(ctx context.Context, hashes []common.Hash) ([]engine.Found, error) {
	var out []engine.Found
	for part := range slices.Chunk(hashes, maxBatch) {
		found, err := engine.Find(ctx, e.public, part)
		if err != nil {
			return nil, e.Wrap("find transactions", fmt.Errorf("%w: %w", engine.ErrUnavailable, err))
		}
		out = append(out, found...)
	}
	return out, nil
}

func (e *Engine) PoolBefore(ctx context.Context, sender common.Address, nonce uint64) ([][]byte, error) {
	e.news.await(ctx, newsWait)
	txs := catalyst.PoolBefore(e.pool, sender, nonce)
	out := make([][]byte, len(txs))
	for i, tx := range txs {
		var err error
		if out[i], err = tx.MarshalBinary(); err != nil {
			return nil, e.Wrap("read the pool", err)
		}
	}
	return out, nil
}
