package engine

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Options are optional settings of a Client. The zero value is usable.
type Options struct {
	// CallTimeout bounds every call, in addition to the caller's context. A Fill may take its
	// MaxTime on top. Default 20 s: a call that takes longer hangs.
	CallTimeout time.Duration
	// RetryDelay is the pause between attempts to reach the engine in Dial. Default 500 ms.
	RetryDelay time.Duration
	Clock      clock.Clock // for RetryDelay; default the system's
	// Recorder receives every call. May be nil.
	Recorder rpc.Recorder
	// Standard also takes engines without sessions, for which Open and Insert of the Client do not work.
	Standard bool
	// Upgrade tries WebSocket at an http or https address, on which calls cost far less.
	Upgrade bool
	// Waiting receives the reason of each attempt of Dial that failed and is followed by another. May be nil.
	Waiting func(why error)
}

func (o *Options) defaults() {
	if o.CallTimeout <= 0 {
		o.CallTimeout = 20 * time.Second
	}
	if o.RetryDelay <= 0 {
		o.RetryDelay = 500 * time.Millisecond
	}
	if o.Clock == nil {
		o.Clock = clock.SystemClock
	}
}

// Client is an Engine in another process: a patched op-geth, over its authenticated
// RPC. It reconnects by itself, at the next call after the connection was lost.
type Client struct {
	chain sequence.ChainID
	log   log.Logger
	rpc   *transport
	api   *standardAPI

	maxTxs int            // in one call of sessionExecute
	places chan struct{}  // has an element for each Passive session
	users  *lazyTransport // of Front
}

var _ Engine = (*Client)(nil)

// errWrongEngine: an engine answers, and it is another one. Trying again does not help.
var errWrongEngine = errors.New("not the engine of this chain")

// ErrNoSessions says that an engine is not this project's op-geth, or one of another version.
var ErrNoSessions = errors.New("it has no sessions, or those of an older version (engine_sessionVersion)")

// Dial connects to the engine of the chain of cfg at addr, which is a ws, wss, http
// or https URL of the authenticated port, or the path of an IPC socket. WebSocket is
// the fastest of those that take the JWT secret. It tries until the engine is there
// or ctx ends, and gives up at once if the engine has another secret, serves another
// chain, or has no sessions.
func Dial(ctx context.Context, logger log.Logger, cfg *rollup.Config, addr string, jwtSecret [32]byte, opts Options) (*Client, error) {
	if cfg == nil || cfg.L2ChainID == nil || !cfg.L2ChainID.IsUint64() {
		return nil, fmt.Errorf("engine at %s: the rollup config has no chain ID of 64 bits", addr)
	}
	opts.defaults()
	chain := sequence.ChainID(cfg.L2ChainID.Uint64())
	logger = logger.New("chain", chain)
	u, err := url.Parse(addr)
	if err != nil {
		return nil, fmt.Errorf("engine of chain %s: address: %w", chain, err)
	}
	switch u.Scheme {
	case "ws", "wss", "http", "https", "": // "": IPC
	default:
		return nil, fmt.Errorf("engine of chain %s: address %s: want a ws, wss, http or https URL, or the path of an IPC socket", chain, addr)
	}
	last := errors.New("not tried")
	for attempt := 1; ; attempt++ {
		t, err := connect(ctx, addr, jwtSecret, &opts)
		if err == nil {
			if err = t.identify(ctx, chain, opts.Standard); err == nil {
				if opts.Upgrade {
					t = t.upgraded(ctx, *u, chain, jwtSecret, &opts)
				}
				logger.Info("Connected to engine", "addr", u.Redacted(), "attempts", attempt)
				return &Client{
					chain:  chain,
					log:    logger,
					rpc:    t,
					api:    &standardAPI{call: t.CallContext, forks: cfg},
					maxTxs: maxCallTxs,
					places: make(chan struct{}, passivePlaces),
					users:  &lazyTransport{connect: func(ctx context.Context) (*transport, error) { return connect(ctx, t.addr, jwtSecret, &opts) }},
				}, nil
			}
			t.Close()
		}
		if errors.Is(err, errWrongEngine) || errors.Is(err, errRefused) {
			return nil, fmt.Errorf("engine of chain %s at %s: %w", chain, u.Redacted(), err)
		}
		if ctx.Err() == nil {
			last = err // better than that there was no time for the next attempt
			if opts.Waiting != nil {
				opts.Waiting(err)
			}
			if attempt == 1 || attempt%10 == 0 {
				logger.Warn("Waiting for engine", "addr", u.Redacted(), "attempts", attempt, "err", err)
			}
			_ = opts.Clock.SleepCtx(ctx, opts.RetryDelay)
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("engine of chain %s at %s: %w after %d attempts: %w: %w",
				chain, u.Redacted(), ErrUnavailable, attempt, context.Cause(ctx), last)
		}
	}
}

// upgradeTime bounds the attempt: a proxy may leave it unanswered.
const upgradeTime = 2 * time.Second

// upgraded replaces a connection over HTTP, if the same engine answers over WebSocket.
func (t *transport) upgraded(ctx context.Context, u url.URL, chain sequence.ChainID, jwtSecret [32]byte, opts *Options) *transport {
	secure, ok := strings.CutPrefix(u.Scheme, "http")
	if !ok {
		return t
	}
	ctx, cancel := context.WithTimeout(ctx, upgradeTime)
	defer cancel()
	u.Scheme = "ws" + secure
	socket, err := connect(ctx, u.String(), jwtSecret, opts)
	if err != nil {
		return t
	}
	if socket.identify(ctx, chain, opts.Standard) != nil {
		socket.Close()
		return t
	}
	t.Close()
	return socket
}

// identify checks that the engine serves the chain and, unless any will do, has sessions.
func (t *transport) identify(ctx context.Context, chain sequence.ChainID, standard bool) error {
	var id hexutil.Big
	if err := t.CallContext(ctx, &id, "eth_chainId"); err != nil {
		return err
	}
	if got := id.ToInt(); !got.IsUint64() || sequence.ChainID(got.Uint64()) != chain {
		return fmt.Errorf("%w: it serves chain %s", errWrongEngine, got)
	}
	if standard {
		return nil
	}
	var version hexutil.Uint64
	err := t.CallContext(ctx, &version, "engine_sessionVersion")
	switch {
	case errorCode(err) == codeMethodNotFound:
		return fmt.Errorf("%w: %w: it has to be this project's op-geth, of op-node's version, or its public RPC has to be given (shared-sequencer.engines.public)", errWrongEngine, ErrNoSessions)
	case err == nil && version != sessionVersion:
		return t.mismatch(ctx, version)
	}
	return err
}

// sessionVersion is op-geth's catalyst.SessionVersion that this client speaks.
const sessionVersion = 4

func (c *Client) Chain() sequence.ChainID { return c.chain }

// Close closes the connection. Calls under way fail with ErrUnavailable.
func (c *Client) Close() {
	c.rpc.Close()
	c.users.close()
}

// Call asks the engine what this package has no method for.
func (c *Client) Call(ctx context.Context, result any, method string, args ...any) error {
	return c.rpc.CallContext(ctx, result, method, args...)
}

func (c *Client) wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("chain %s: %s: %w", c.chain, what, err)
}

func (c *Client) open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (*clientSession, error) {
	if attrs == nil {
		return nil, fmt.Errorf("%w: none given", ErrInvalidAttributes)
	}
	var opened wireOpened
	if err := c.rpc.CallContext(ctx, &opened, "engine_sessionOpen", parent.Hash, attrs); err != nil {
		if errorCode(err) == codeUnknownSession { // the engine is stopping
			err = fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		return nil, err
	}
	s := &clientSession{c: c, id: opened.ID, vacate: func() {}}
	fail := func(err error) (*clientSession, error) {
		s.Discard(ctx) //nolint:errcheck // it expires
		return nil, err
	}
	if err := opened.Status.check(parent, attrs); err != nil {
		return fail(err)
	}
	raw := make([][]byte, len(attrs.Transactions))
	for i, tx := range attrs.Transactions {
		raw[i] = tx
	}
	if len(opened.Forced) != len(raw) {
		return fail(fmt.Errorf("engine gave %d results for %d forced transactions", len(opened.Forced), len(raw)))
	}
	var err error
	if s.forced, err = toResults(opened.Forced, raw); err != nil {
		return fail(err)
	}
	s.header = opened.Status.header()
	s.seen.add(s.forced)
	return s, nil
}

func (c *Client) Insert(ctx context.Context, hash common.Hash) error {
	err := c.rpc.CallContext(ctx, nil, "engine_sessionInsert", hash)
	return c.wrap(fmt.Sprintf("insert %s", hash), err)
}

func (c *Client) Import(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error {
	if payload == nil || payload.ExecutionPayload == nil {
		return fmt.Errorf("chain %s: import: no payload", c.chain)
	}
	p := payload.ExecutionPayload
	status, err := c.api.newPayload(ctx, payload)
	if err == nil {
		err = PayloadStatusErr(string(status.Status), status.ValidationError)
	}
	return c.wrap(fmt.Sprintf("import %s", p.ID()), err)
}

func (c *Client) SetHead(ctx context.Context, head, safe, finalized common.Hash) error {
	return Forkchoice{Engine: c, Update: c.forkchoice, Labeled: c.labeled}.SetHead(ctx, head, safe, finalized)
}

// Finalized serves the function of that name.
func (c *Client) Finalized(ctx context.Context) (BlockInfo, error) {
	return c.labeled(ctx, eth.Finalized)
}

// labeled fails with ErrNotFound only if the client says that it has no such block.
func (c *Client) labeled(ctx context.Context, label eth.BlockLabel) (BlockInfo, error) {
	block, err := c.block(ctx, string(label)+" block", "eth_getBlockByNumber", label)
	if jsonrpc.NoSuchBlock(err) {
		return BlockInfo{}, fmt.Errorf("%w: %w", ErrNotFound, err)
	}
	return block, err
}

func (c *Client) forkchoice(ctx context.Context, head, safe, finalized common.Hash) error {
	what := fmt.Sprintf("set head to %s", head)
	if head == (common.Hash{}) {
		return c.wrap(what, ErrNotFound)
	}
	fc := &eth.ForkchoiceState{HeadBlockHash: head, SafeBlockHash: safe, FinalizedBlockHash: finalized}
	res, err := c.api.forkchoiceUpdated(ctx, fc, nil)
	if err == nil {
		err = ForkchoiceStatusErr(string(res.PayloadStatus.Status), res.PayloadStatus.ValidationError)
	}
	return c.wrap(what, err)
}

// Build has the engine make the block of exactly these attributes. It is for engines without sessions.
func (c *Client) Build(ctx context.Context, parent common.Hash, attrs *eth.PayloadAttributes) (*eth.ExecutionPayloadEnvelope, error) {
	what := fmt.Sprintf("build on %s", parent)
	res, err := c.api.forkchoiceUpdated(ctx, &eth.ForkchoiceState{HeadBlockHash: parent}, attrs)
	if err == nil {
		err = ForkchoiceStatusErr(string(res.PayloadStatus.Status), res.PayloadStatus.ValidationError)
	}
	if err == nil && res.PayloadID == nil {
		err = errors.New("engine began no block")
	}
	if err != nil {
		return nil, c.wrap(what, err)
	}
	payload, err := c.api.getPayload(ctx, *res.PayloadID, uint64(attrs.Timestamp))
	return payload, c.wrap(what, err)
}

// PayloadStatusErr converts a status of engine_newPayload to an error of
// Engine.Import. It is exported for implementations of Engine.
func PayloadStatusErr(status string, reason *string) error {
	text := "no reason given"
	if reason != nil {
		text = *reason
	}
	switch eth.ExecutePayloadStatus(status) {
	case eth.ExecutionValid:
		return nil
	case eth.ExecutionInvalid, eth.ExecutionInvalidBlockHash:
		// op-geth reports every failed insertion as an invalid block, its own shutdown too.
		if text == "blockchain is stopped" || text == "insertion is interrupted" {
			return fmt.Errorf("%w: %s", ErrUnavailable, text)
		}
		return fmt.Errorf("%w: %s", ErrInvalidBlock, text)
	case eth.ExecutionSyncing: // the parent is missing
		return ErrUnknownParent
	case eth.ExecutionAccepted: // the parent's state is missing
		return ErrParentState
	}
	return fmt.Errorf("engine answered with the status %q: %s", status, text)
}

// ForkchoiceStatusErr converts a status of engine_forkchoiceUpdated to an error of
// Engine.SetHead. It is exported for implementations of Engine.
func ForkchoiceStatusErr(status string, reason *string) error {
	switch eth.ExecutePayloadStatus(status) {
	case eth.ExecutionValid:
		return nil
	case eth.ExecutionSyncing: // the head is not stored
		return ErrNotFound
	}
	return PayloadStatusErr(status, reason)
}

// wireBlock has the fields that are needed of an answer of eth_getBlockBy….
type wireBlock struct {
	Hash       common.Hash    `json:"hash"`
	Number     hexutil.Uint64 `json:"number"`
	ParentHash common.Hash    `json:"parentHash"`
	Time       hexutil.Uint64 `json:"timestamp"`
}

func (c *Client) block(ctx context.Context, what, method string, arg any) (BlockInfo, error) {
	var b *wireBlock // null: there is none
	err := c.rpc.CallContext(ctx, &b, method, arg, false)
	switch {
	case err != nil:
		return BlockInfo{}, c.wrap(what, err)
	case b == nil:
		return BlockInfo{}, c.wrap(what, ErrNotFound)
	case b.Hash == (common.Hash{}):
		return BlockInfo{}, c.wrap(what, errors.New("engine gave a block without a hash"))
	}
	return BlockInfo{Hash: b.Hash, Number: uint64(b.Number), ParentHash: b.ParentHash, Time: uint64(b.Time)}, nil
}

func (c *Client) Head(ctx context.Context) (BlockInfo, error) {
	return c.block(ctx, "head", "eth_getBlockByNumber", "latest")
}

func (c *Client) Block(ctx context.Context, number uint64) (BlockInfo, error) {
	return c.block(ctx, fmt.Sprintf("block %d", number), "eth_getBlockByNumber", hexutil.Uint64(number))
}

func (c *Client) BlockByHash(ctx context.Context, hash common.Hash) (BlockInfo, error) {
	return c.block(ctx, fmt.Sprintf("block %s", hash), "eth_getBlockByHash", hash)
}

// Payload does not use upstream's client, which caches: an engine can lose a block in a
// crash, and the caller has to learn that.
func (c *Client) Payload(ctx context.Context, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error) {
	what := fmt.Sprintf("payload %s", hash)
	var b *fullBlock
	if err := c.rpc.CallContext(ctx, &b, "eth_getBlockByHash", hash, true); err != nil {
		return nil, c.wrap(what, err)
	}
	if b == nil {
		return nil, c.wrap(what, ErrNotFound)
	}
	if b.Hash != hash {
		return nil, c.wrap(what, fmt.Errorf("engine gave block %s", b.Hash))
	}
	payload, err := b.payload()
	return payload, c.wrap(what, err)
}

func (c *Client) Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error) {
	what := fmt.Sprintf("receipts of %s", hash)
	var receipts *types.Receipts
	if err := c.rpc.CallContext(ctx, &receipts, "eth_getBlockReceipts", hash); err != nil {
		return nil, c.wrap(what, err)
	}
	if receipts == nil || len(*receipts) == 0 {
		return types.Receipts{}, c.wrap(what, c.whyNoReceipts(ctx, hash))
	}
	for i, r := range *receipts {
		if r == nil || r.BlockHash != hash {
			return nil, c.wrap(what, fmt.Errorf("receipt %d is not of this block", i))
		}
	}
	return *receipts, nil
}

// whyNoReceipts is nil only if the block has no transactions. op-reth answers [] or null for receipts that it has pruned.
func (c *Client) whyNoReceipts(ctx context.Context, hash common.Hash) error {
	var header *struct{ ReceiptsRoot common.Hash }
	switch err := c.rpc.CallContext(ctx, &header, "eth_getBlockByHash", hash, false); {
	case err != nil:
		return err
	case header == nil:
		return ErrNotFound
	case header.ReceiptsRoot != types.EmptyReceiptsHash:
		return ErrPruned
	}
	return nil
}
