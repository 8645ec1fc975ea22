package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Importer is what a refill needs of an engine; the contracts are those of engine.Engine.
type Importer interface {
	Head(ctx context.Context) (engine.BlockInfo, error)
	Block(ctx context.Context, number uint64) (engine.BlockInfo, error)
	BlockByHash(ctx context.Context, hash common.Hash) (engine.BlockInfo, error)
	Import(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error
	SetHead(ctx context.Context, head, safe, finalized common.Hash) error
}

// refillStep is after how many imports the head is moved: a crash during a long refill
// then costs at most these, and the engine need not keep a long branch off its head.
const refillStep = 64

// Outcome compares an engine with the log after a refill.
type Outcome int

const (
	// NothingLogged: the log knows nothing of the chain.
	NothingLogged Outcome = iota
	// UpToDate: the engine's chain held the log's head already, perhaps with blocks on top.
	UpToDate
	// Refilled: the engine's head was moved to the log's head.
	Refilled
	// Gap: blocks that are not in the log lie between the engine and the log. The engine
	// was left alone; derivation has to make them.
	Gap
	// EngineAhead: the engine is on another branch, which is further than the log or has a final block. It was left alone.
	EngineAhead
)

func (o Outcome) String() string {
	return [...]string{"nothing logged", "up to date", "refilled", "gap", "engine ahead"}[o]
}

// RefillResult is what a refill found and did.
type RefillResult struct {
	Outcome  Outcome
	Imported int         // blocks
	Log      eth.BlockID // the log's head
	Engine   eth.BlockID // the engine's head: afterwards, or before if the refill failed
	Missing  eth.BlockID // with Gap: the block that neither the engine nor the log has
}

// Refill brings an engine to the log's head of its chain by importing, in order, what
// the engine lost. It is idempotent, and may be called again after an error.
//
// Which branch is right, if the engine's does not hold the log's head? Void blocks are out
// of the question: the head is never one. If the engine is not further than the log, the
// log: its blocks were agreed, only L1 can take that back, and a crash may have come
// between a reset of the engine and its Rewind. If L1 did take them back, derivation
// replaces them again when the op-node starts; the other way round they would be lost.
// If the engine is further than the log, it has been driven without it (the chain
// sequenced alone, say), and moving it back would take blocks nobody could refill.
// Nor is a branch left of which L1 has made a block final: derivation would never get back to it.
func (l *Ledger) Refill(ctx context.Context, chain sequence.ChainID, eng Importer) (RefillResult, error) {
	r := refill{ledger: l, chain: chain, engine: eng}
	if err := r.run(ctx); err != nil {
		return r.RefillResult, fmt.Errorf("chain %s: refill the engine from the ledger: %w", chain, err)
	}
	return r.RefillResult, nil
}

// refill is a call of Refill.
type refill struct {
	ledger *Ledger
	chain  sequence.ChainID
	engine Importer
	RefillResult
}

func (r *refill) run(ctx context.Context) error {
	log := r.ledger.log
	var ok bool
	r.Log, _, ok = r.ledger.Head(r.chain)
	if !ok {
		return nil
	}
	head, err := r.engine.Head(ctx)
	if err != nil {
		return err
	}
	r.Engine = head.ID()
	upToDate, err := r.isCanonical(ctx, r.Log)
	if err != nil {
		return err
	}
	if upToDate {
		r.Outcome = UpToDate
		return nil
	}
	if head.Number > r.Log.Number {
		r.Outcome = EngineAhead
		log.Warn("Engine is on another branch and further than the ledger, leaving it there", "chain", r.chain,
			"engine", r.Engine, "ledger", r.Log)
		return nil
	}

	base, blocks, err := r.findLost(ctx)
	if err != nil {
		return err
	}
	if r.Missing != (eth.BlockID{}) {
		r.Outcome = Gap
		log.Warn("Derivation must fill a gap between the engine and the ledger", "chain", r.chain,
			"engine", r.Engine, "ledger", r.Log, "missing", r.Missing)
		return nil
	}
	replaced, err := r.leavesFinalBlock(ctx, base)
	if err != nil {
		return fmt.Errorf("the engine's final block: %w", err)
	}
	if replaced {
		r.Outcome = EngineAhead
		log.Warn("Engine has a final block on another branch than the ledger, leaving it there", "chain", r.chain,
			"engine", r.Engine, "ledger", r.Log)
		return nil
	}
	log.Info("Refilling engine from the ledger", "chain", r.chain, "engine", r.Engine, "from", base, "to", r.Log, "blocks", len(blocks))
	if err := r.importBlocks(ctx, base, blocks); err != nil {
		return err
	}
	if err := r.setHead(ctx, r.Log); err != nil {
		return err
	}
	if head, err = r.engine.Head(ctx); err != nil {
		return err
	}
	r.Engine = head.ID()
	if r.Engine != r.Log {
		return fmt.Errorf("the engine took block %s for its head, and its head is %s", r.Log, r.Engine)
	}
	r.Outcome = Refilled
	log.Info("Refilled engine from the ledger", "chain", r.chain, "head", r.Engine, "imported", r.Imported)
	return nil
}

// isCanonical says whether a block is the engine's head, or below it in its chain.
func (r *refill) isCanonical(ctx context.Context, id eth.BlockID) (bool, error) {
	at, err := r.engine.Block(ctx, id.Number)
	if errors.Is(err, engine.ErrNotFound) {
		return false, nil
	}
	return err == nil && at.Hash == id.Hash && id.Number <= r.Engine.Number, err
}

// leavesFinalBlock says whether the branch of a stored block parts from the engine's chain below its final block.
func (r *refill) leavesFinalBlock(ctx context.Context, base eth.BlockID) (bool, error) {
	final, err := engine.Finalized(ctx, r.engine)
	if errors.Is(err, engine.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if inChain, err := r.isCanonical(ctx, final.ID()); err != nil || !inChain { // a label can outlive its block in a crash
		return false, err
	}
	for id := base; id.Number >= final.Number; {
		if joins, err := r.isCanonical(ctx, id); err != nil || joins {
			return false, err
		}
		stored, err := r.engine.BlockByHash(ctx, id.Hash)
		if errors.Is(err, engine.ErrNotFound) { // engines delete the branches that finality has ended
			break
		}
		if err != nil {
			return false, err
		}
		id = eth.BlockID{Hash: stored.ParentHash, Number: id.Number - 1}
	}
	return true, nil
}

// findLost walks from the log's head down to the newest block that the engine has, the base. It returns
// the logged blocks above that, ascending, or sets Missing.
func (r *refill) findLost(ctx context.Context) (base eth.BlockID, lost []block, err error) {
	for id := r.Log; ; {
		_, err := r.engine.BlockByHash(ctx, id.Hash)
		if err == nil {
			slices.Reverse(lost)
			return id, lost, nil
		}
		if !errors.Is(err, engine.ErrNotFound) {
			return eth.BlockID{}, nil, err
		}
		b, ok := r.ledger.held(r.chain, id.Hash)
		if !ok || id.Number == 0 {
			r.Missing = id
			return eth.BlockID{}, nil, nil
		}
		lost = append(lost, b.block)
		id = eth.BlockID{Hash: b.parent, Number: id.Number - 1}
	}
}

func (r *refill) importBlocks(ctx context.Context, base eth.BlockID, blocks []block) error {
	for i, b := range blocks {
		env, err := r.ledger.Payload(r.chain, b.hash)
		if err != nil {
			return err
		}
		err = r.engine.Import(ctx, env)
		if i == 0 && (errors.Is(err, engine.ErrParentState) || errors.Is(err, engine.ErrUnknownParent)) {
			// A crash can leave a block without its state. Making it the head recovers that.
			if err := r.setHead(ctx, base); err != nil {
				return err
			}
			err = r.engine.Import(ctx, env)
		}
		if err != nil {
			return fmt.Errorf("import block %s: %w", b.id(), err)
		}
		r.Imported++
		if r.Imported%refillStep == 0 {
			if err := r.setHead(ctx, b.id()); err != nil {
				return err
			}
			r.ledger.log.Info("Refilling engine from the ledger", "chain", r.chain, "at", b.id(), "to", r.Log, "blocks", len(blocks)-i-1)
		}
	}
	return nil
}

// setHead also names the final block to the engine, which may have lost it in a crash.
func (r *refill) setHead(ctx context.Context, head eth.BlockID) error {
	final, err := r.finalBelow(ctx, head)
	if err != nil {
		return fmt.Errorf("final block: %w", err)
	}
	err = r.engine.SetHead(ctx, head.Hash, final, final)
	if err != nil && final != (common.Hash{}) {
		// The head does not descend from it, but was agreed on all the same.
		r.ledger.log.Warn("Engine does not take the final block of the ledger", "chain", r.chain, "final", final, "head", head, "err", err)
		err = r.engine.SetHead(ctx, head.Hash, common.Hash{}, common.Hash{})
	}
	if err != nil {
		return fmt.Errorf("make block %s the head: %w", head, err)
	}
	return nil
}

// finalBelow is the chain's final block as far as the log knows. It is zero if the engine does not have
// it below a head: then L1 went back past what it called final, and derivation deals with that.
func (r *refill) finalBelow(ctx context.Context, head eth.BlockID) (common.Hash, error) {
	r.ledger.mu.RLock()
	final := r.ledger.state.chains[r.chain].final
	r.ledger.mu.RUnlock()
	if final == (eth.BlockID{}) || final.Number > head.Number {
		return common.Hash{}, nil
	}
	at, err := r.engine.BlockByHash(ctx, final.Hash)
	if errors.Is(err, engine.ErrNotFound) || (err == nil && at.Number != final.Number) {
		r.ledger.log.Warn("Engine does not have the final block of the ledger", "chain", r.chain, "final", final)
		return common.Hash{}, nil
	}
	return final.Hash, err
}
