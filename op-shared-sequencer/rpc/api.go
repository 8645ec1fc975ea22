// Package rpc serves the sharedseq_* namespace and has a client for it in the node's types. Programs outside
// of this repository use package client, which needs neither op-geth nor optimism.
//
// Quantities and data are encoded as in the Ethereum JSON-RPC API: 0x-prefixed hex,
// quantities without leading zeros. Slots are L2 timestamps, in seconds.
package rpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pool has the bundles. bundlepool.Pool implements it.
type Pool interface {
	// Slot returns the slot under construction.
	Slot() sequence.Slot
	// Check says whether a bundle is valid. It does not say whether the pool has room. Error:
	// *bundlepool.InvalidError.
	Check(*sequence.Bundle) (*bundlepool.Entry, error)
	// Add adds a bundle, if it is not there already. Errors: as Check, and those of bundlepool.Pool.Add.
	Add(*sequence.Bundle) (common.Hash, error)
	// Cancel cancels a pending bundle. Errors: those of bundlepool.Pool.Cancel.
	Cancel(hash common.Hash, signature []byte) error
	// Get returns a bundle in any state.
	Get(common.Hash) (*bundlepool.Entry, bool)
	// Status returns the status of a bundle. Error: bundlepool.ErrUnknownBundle.
	Status(common.Hash) (bundlepool.Status, error)
}

// Simulator runs a bundle on the chains' present heads, without a trace.
type Simulator interface {
	// Simulate runs a bundle that has passed Pool.Check. If the bundle fails, the result says so, and
	// there is no error. Simulate stops when ctx ends, and follows engine.Traced. Error: ErrUnavailable.
	Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error)
}

// StatusSource knows the status of the sequencer.
type StatusSource interface {
	Status(ctx context.Context) (*Status, error)
}

// Agreement knows the operators and their turns.
type Agreement interface {
	// LeaderSchedule returns the next n turns.
	LeaderSchedule(n int) []Turn
	// The other methods fail with ErrUnavailable if this operator sequences alone.
	Operators() (*Operators, error)
	Evidence() (*Evidence, error)
	// SubmitChange sends an operator's approval of a change to all operators. It may be called
	// again. Errors: those of operators.Set.Check.
	SubmitChange(c *operators.SignedChange) error
}

// ErrUnavailable says that a Simulator, StatusSource or Agreement cannot answer now, for example
// because a chain of the bundle is not ready.
var ErrUnavailable = errors.New("not available now")

// Config bounds what the API does for its callers. The server limits the size of a request, and the pool
// that of a bundle. Fields that are zero have the values of DefaultConfig.
type Config struct {
	// SlotSeconds is the time between two slots. It has no default.
	SlotSeconds uint64
	// DefaultSlots is how many slots a bundle may wait if its sender does not say.
	DefaultSlots uint64
	// MaxSimulations is how many simulations may run at a time. Further ones wait, and are then refused as busy.
	MaxSimulations int
	// Credit orders the simulations that wait, and bounds the bytes of large bundles. nil: arrival orders them, and there is no bound.
	Credit *credit.Book
	// Intake is the allowance for large bundles, if gossip uses it too. nil: the API makes its own.
	Intake *intake.Bundles
	// SimulationTime is how long a simulation may take.
	SimulationTime time.Duration
	// Proxied says that users share the address of a proxy, which limits them.
	Proxied bool
	Now     func() time.Time // nil: time.Now
	// Chains are the chains of the set.
	Chains []sequence.ChainID
	// Refunds is the policy by which gas is given back. nil: none is.
	Refunds refund.Policy
	// Lane has the encrypted bundles. nil: none are taken.
	Lane Lane
	// GossipTime is how long a request about an unknown bundle waits for it to come from another operator. It has no default.
	GossipTime time.Duration
	// Protocol returns the result of sharedseq_protocol. Optional.
	Protocol func() *client.Protocol
	// Registry returns the result of sharedseq_registry. Optional.
	Registry func() *client.Registry
	// Tips returns the result of sharedseq_suggestTips for Chains. Optional.
	Tips func([]sequence.ChainID) []client.Tips
	// Auction returns nil unless bundles are auctioned. Optional.
	Auction func() *Auction
	// Execution returns the result of sharedseq_traceTransaction. Optional.
	Execution func(context.Context, common.Hash) (*client.Execution, error)
	// Certificates is nil for an operator that is alone.
	Certificates *Certificates
}

// DefaultConfig is for chains with 1 s blocks.
func DefaultConfig() Config {
	return Config{SlotSeconds: 1, DefaultSlots: 25, MaxSimulations: 4, SimulationTime: 2 * time.Second}
}

// API serves the sharedseq_* namespace. The Code… constants are its error codes.
type API struct {
	cfg         Config
	pool        measuringPool
	simulator   Simulator
	status      StatusSource
	agreement   Agreement
	feed        Feed
	simulations *credit.Queue
	slotReads   chan struct{}
	unpaid      *credit.Shared  // simulations
	encoding    *ration.Answers // bundles that are asked for
}

// NewAPI makes the namespace.
func NewAPI(cfg Config, pool Pool, simulator Simulator, status StatusSource, agreement Agreement, feed Feed) (*API, error) {
	def := DefaultConfig()
	if cfg.SlotSeconds == 0 {
		return nil, errors.New("the time between slots is 0 s, expected the block time of the chains")
	}
	if cfg.DefaultSlots == 0 {
		cfg.DefaultSlots = def.DefaultSlots
	}
	if cfg.MaxSimulations == 0 {
		cfg.MaxSimulations = def.MaxSimulations
	}
	if cfg.MaxSimulations < 0 {
		return nil, fmt.Errorf("%d simulations at a time, expected 1 or more", cfg.MaxSimulations)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Refunds == nil {
		cfg.Refunds = refund.Off{}
	}
	if cfg.Lane == nil {
		cfg.Lane = lane.New(lane.Config{Bundles: pool})
	}
	if cfg.SimulationTime == 0 {
		cfg.SimulationTime = def.SimulationTime
	}
	if cfg.Intake == nil {
		cfg.Intake = intake.NewBundles(cfg.Credit, cfg.Now)
	}
	a := &API{
		cfg: cfg, pool: measuring(pool), simulator: simulator, status: status, agreement: agreement, feed: feed, slotReads: make(chan struct{}, maxSlotReads),
		unpaid:      credit.NewShared(cfg.Now),
		simulations: credit.NewQueue(cfg.MaxSimulations, waitingSimulations*cfg.MaxSimulations),
		encoding:    ration.NewAnswers(ration.MaxHeld, ration.Terms{Proxied: cfg.Proxied}),
	}
	return a, nil
}

// Register returns the API in the form that an RPC server takes.
func (a *API) Register() []gethrpc.API {
	return []gethrpc.API{{Namespace: Namespace, Service: &methods{a}}, {Namespace: Namespace, Service: &subscriptions{a}}}
}

// methods has the methods of the namespace: the RPC server serves every exported one.
type methods struct{ api *API }

// SendBundle is sharedseq_sendBundle: it adds a bundle to the pool. The bundle is executed on all its
// chains in one slot, in order, or on none. The same bundle may be sent again.
//
//	params: [{
//	  "items": [ {"chainId": "0x385", "tx": "0x02f8…"}, {"chainId": "0x386", "relay": true}, … ],
//	  "expirySlot": "0x65f0c1a0"   // last slot it may be executed in, or
//	  "maxSlots": "0x5",           // how many slots it may wait, the current one included
//	  "firstSlot": "0x65f0c190",   // optional: first slot it may be executed in
//	  "replacementId": "0x…", "replacementSignature": "0x…",   // optional: it replaces the bundle that waits with this ID
//	  "conditions": [{"chainId": "0x385", "blockNumberMax": "0x10", "knownAccounts": {…}}]   // optional
//	}]
//	result: {"bundleHash": "0x…", "expirySlot": "0x65f0c1a0"}
//
// An item is a signed transaction (EIP-2718 envelope) or a relay step. If a transaction with
// "mayRevert": true reverts, the bundle goes on. A relay step executes, on its chain, the L2ToL2
// messages that the items before it have sent there.
func (m *methods) SendBundle(ctx context.Context, args BundleArgs) (*SendResult, error) {
	b, err := m.api.bundle(&args)
	if err != nil {
		return nil, err
	}
	if err := reach(ctx, b.Chains()...); err != nil {
		return nil, err
	}
	sent, err := m.api.Send(b)
	if err != nil {
		return nil, err
	}
	sent.Auction = m.api.sureBid(sent.BundleHash)
	return sent, nil
}

// reach has a call go on in a seat of the chains that it makes work for.
func reach[ID ~uint64](ctx context.Context, chains ...ID) error {
	lanes := make([]string, len(chains))
	for i, id := range chains {
		lanes[i] = sequence.ChainID(id).String()
	}
	return overload.Reach(ctx, lanes...)
}

// Send adds a bundle to the pool.
func (a *API) Send(b *sequence.Bundle) (*SendResult, error) { return a.SendMeasured(b, nil) }

// SendMeasured is Send with the measure of a wallet transaction, or nil. Only a pool with the method AddMeasured gets the measure.
func (a *API) SendMeasured(b *sequence.Bundle, measure *fees.Measure) (*SendResult, error) {
	hash, err := a.takeIn(b, measure)
	if err != nil {
		return nil, toRPC(err)
	}
	return &SendResult{BundleHash: hash, ExpirySlot: hexutil.Uint64(b.Expiry)}, nil
}

// CancelBundle is sharedseq_cancelBundle: it cancels a bundle that waits, and answers when the set has agreed, after
// 8 s at the latest. Until then a leader may still execute the bundle: the status says whether one did.
//
//	params: [{"bundleHash": "0x…", "signature": "0x…"}]   // EIP-191, over "Cancel bundle 0x…"
//	result: BundleStatus
func (m *methods) CancelBundle(ctx context.Context, args CancelArgs) (*BundleStatus, error) {
	m.api.awaitKnown(ctx, args.BundleHash)
	if err := m.api.pool.Cancel(args.BundleHash, args.Signature); err != nil {
		return nil, toRPC(m.unread(args.BundleHash, err))
	}
	m.api.awaitEnd(ctx, args.BundleHash)
	return m.statusOf(args.BundleHash)
}

// GetBundle is sharedseq_getBundle: a bundle as it was sent, once agreed blocks have had it. Before that, whoever
// learnt its hash could run its transactions apart, or trade ahead of them.
//
//	params: ["0x…"]
//	result: Bundle
func (m *methods) GetBundle(ctx context.Context, param hashParam) (*Bundle, error) {
	hash := common.Hash(param)
	m.api.awaitKnown(ctx, hash)
	e, ok := m.api.pool.Get(hash)
	if !ok {
		return nil, toRPC(m.unread(hash, fmt.Errorf("%w %s", bundlepool.ErrUnknownBundle, hash)))
	}
	s, err := m.api.pool.Status(hash)
	if err != nil {
		return nil, toRPC(err)
	}
	if hasRun := s.State == bundlepool.Executed || s.State == bundlepool.Safe || s.Undone > 0; !hasRun {
		return nil, &Error{Code: CodeUnavailable, Message: fmt.Sprintf("bundle %s is %s, and stays private until it has run: ask sharedseq_bundleStatus for its fate", hash, s.State)}
	}
	// The server counts an answer once it is encoded. Any number of these, of megabytes each, could be on their way there.
	digits := 0
	for _, it := range e.Bundle.Items {
		digits += 2 * len(it.Transaction)
	}
	if err := m.api.encoding.Hold(ctx, digits); err != nil {
		return nil, err
	}
	return newBundle(e), nil
}

// BundleStatus is sharedseq_bundleStatus: the status of a bundle.
//
//	params: ["0x…"]
//	result: BundleStatus
func (m *methods) BundleStatus(ctx context.Context, hash hashParam) (*BundleStatus, error) {
	m.api.awaitKnown(ctx, common.Hash(hash))
	return m.statusOf(common.Hash(hash))
}

func (m *methods) statusOf(hash common.Hash) (*BundleStatus, error) {
	s, err := m.api.cfg.Lane.Status(hash)
	if err != nil {
		return nil, toRPC(err)
	}
	return newBundleStatus(&s), nil
}

// SimulateBundle is sharedseq_simulateBundle: the result of executing a bundle on the chains' present
// heads. It leaves no trace.
//
//	params: as sharedseq_sendBundle, then optionally {"trace": true}
//	result: Simulation
func (m *methods) SimulateBundle(ctx context.Context, args BundleArgs, opts *client.SimulateOptions) (*Simulation, error) {
	b, err := m.api.bundle(&args)
	if err != nil {
		return nil, err
	}
	traced := opts != nil && opts.Trace
	if traced || b.Syncs() {
		ctx = engine.Traced(ctx)
	}
	auction := m.api.auction()
	if auction != nil {
		ctx = fees.Metered(ctx)
	}
	res, err := m.api.simulate(ctx, b)
	if err != nil {
		return nil, err
	}
	out := newSimulation(res)
	if err := addTraces(out, res); err != nil {
		return nil, toRPC(err)
	}
	out.Warnings = warnings(out.Items)
	if auction != nil && out.Success {
		out.Auction = auction.bid(res.Parts, "the bundle's bid")
		if out.Auction.Warning != "" {
			out.Warnings = append(out.Warnings, out.Auction.Warning)
		}
	}
	if !traced {
		for i := range out.Items {
			out.Items[i].Trace = nil
		}
	}
	return out, nil
}

// SuggestTips is sharedseq_suggestTips: each chain's minimum tip, and one with which a bundle gets in.
//
//	params: []
//	result: [client.Tips, …]
func (m *methods) SuggestTips(ctx context.Context) ([]client.Tips, error) {
	if m.api.cfg.Tips == nil {
		return nil, toRPC(ErrUnavailable)
	}
	return m.api.cfg.Tips(m.api.cfg.Chains), nil
}

// Status is sharedseq_status: the status of the sequencer.
//
//	params: []
//	result: Status
func (m *methods) Status(ctx context.Context) (*Status, error) {
	s, err := m.api.status.Status(ctx)
	if err != nil {
		return nil, toRPC(err)
	}
	out := *s
	out.SlotSeconds = hexutil.Uint64(m.api.cfg.SlotSeconds)
	return &out, nil
}

// LeaderSchedule is sharedseq_leaderSchedule: who proposes the next subblocks, from the one on that the
// operators vote on now. Later turns may change, when operators come, go, or do not deliver.
//
//	params: ["0x8"]           // how many turns, 1 to 256
//	result: [Turn, …]
func (m *methods) LeaderSchedule(ctx context.Context, n input.Number) ([]Turn, error) {
	if n == 0 || n > MaxTurns {
		return nil, invalidParams("%d turns, expected 1 to %d", n, MaxTurns)
	}
	return m.api.agreement.LeaderSchedule(int(n)), nil
}

// Operators is sharedseq_operators: the set, and the changes of it that wait for approval.
//
//	params: []
//	result: Operators
func (m *methods) Operators(ctx context.Context) (*Operators, error) {
	o, err := m.api.agreement.Operators()
	if err != nil {
		return nil, toRPC(err)
	}
	return o, nil
}

// Protocol is sharedseq_protocol: the protocol's version and parameters, what the operators run, and the
// amendments that wait for approval.
//
//	params: []
//	result: Protocol
func (m *methods) Protocol(ctx context.Context) (*client.Protocol, error) {
	if m.api.cfg.Protocol == nil {
		return nil, toRPC(ErrUnavailable)
	}
	return m.api.cfg.Protocol(), nil
}

// Registry is sharedseq_registry: how far the set follows its registry on L1.
//
//	params: []
//	result: client.Registry
func (m *methods) Registry(ctx context.Context) (*client.Registry, error) {
	if m.api.cfg.Registry == nil {
		return &client.Registry{Seats: []client.Seat{}}, nil
	}
	return m.api.cfg.Registry(), nil
}

// Evidence is sharedseq_evidence: proofs that operators were dishonest, as far as this operator has
// them, oldest first.
//
//	params: []
//	result: Evidence
func (m *methods) Evidence(ctx context.Context) (*Evidence, error) {
	e, err := m.api.agreement.Evidence()
	if err != nil {
		return nil, toRPC(err)
	}
	return e, nil
}

// SubmitChange is sharedseq_submitChange: it sends an operator's approval of a change of the set. The
// approval counts when the operators have agreed on it. It may be sent again.
//
//	params: ["0x…"]           // operators.SignedChange, RLP
//	result: "0x…"             // the change's ID
func (m *methods) SubmitChange(ctx context.Context, data dataParam) (*common.Hash, error) {
	c, err := operators.DecodeSignedChange(data)
	if err != nil {
		return nil, toRPC(err)
	}
	if err := m.api.agreement.SubmitChange(c); err != nil {
		return nil, toRPC(err)
	}
	id := c.ID()
	return &id, nil
}
