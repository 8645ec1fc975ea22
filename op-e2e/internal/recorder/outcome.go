package recorder

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// batchSize is how many blocks or receipts are asked for at a time.
const batchSize = 100

// Record is what the checker needs of a run without a control. Call it once users have stopped.
func (r *Recorder) Record(ctx context.Context, requests []history.Request) (*check.Record, error) {
	if err := r.Settle(ctx); err != nil {
		return nil, err
	}
	rec := &check.Record{Ours: check.Side{Requests: requests, Heads: r.Heads()}}
	rec.Began = rec.Ours.Heads[0].Seen
	var err error
	rec.Outcome, err = r.Outcome(ctx, requests)
	return rec, err
}

// Judge fails unless the network has kept its promises to those requests. Call it once users have stopped.
func (r *Recorder) Judge(ctx context.Context, requests []history.Request) error {
	rec, err := r.Record(ctx, requests)
	if err != nil {
		return err
	}
	if found := rec.Safety(); len(found) > 0 {
		return fmt.Errorf("%d broken promises, the first is %s: %s", len(found), found[0].Rule, found[0].Text)
	}
	return nil
}

// Settle waits until all nodes have the blocks of all that was committed so far.
func (r *Recorder) Settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	highest, before := map[uint64]uint64{}, r.Heads()
	for i, n := range r.cfg.Nodes {
		for chain := range n.Engines {
			highest[chain] = max(highest[chain], before.Latest(i, chain).Number)
		}
	}
	var behind error
	_, err := r.Until(ctx, func(all history.Heads) bool {
		behind = nil
		for i, n := range r.cfg.Nodes {
			for chain := range n.Engines {
				if has, want := all.Latest(i, chain).Number, highest[chain]+2; has < want { // the open slot, at any block time
					behind = fmt.Errorf("node %d has block %d of chain %d, expected %d", i, has, chain, want)
				}
			}
		}
		return behind == nil
	})
	return errors.Join(behind, err)
}

// Outcome reads each node's chains, up to the newest timestamp that all of them have reached.
func (r *Recorder) Outcome(ctx context.Context, requests []history.Request) (out check.Outcome, _ error) {
	heads, until, from := r.Heads(), uint64(math.MaxUint64), map[uint64]uint64{}
	for i, n := range r.cfg.Nodes {
		for chain := range n.Engines {
			until = min(until, heads.Latest(i, chain).Time)
		}
	}
	for _, h := range slices.Backward(heads) {
		if r.cfg.Recent {
			from[h.Chain] = h.Number
		}
	}
	for i, n := range r.cfg.Nodes {
		out.Chains = append(out.Chains, map[uint64][]check.Block{})
		for chain, url := range n.Engines {
			engine, err := ethclient.DialContext(ctx, url)
			if err != nil {
				return out, err
			}
			blocks, err := readBlocks(ctx, engine, from[chain], heads.Latest(i, chain).Number)
			blocks = slices.DeleteFunc(blocks, func(b check.Block) bool { return b.Time > until })
			out.Chains[i][chain] = blocks
			if err == nil && i == 0 && len(blocks) > 0 { // first, as clients keep only the newest states
				err = readEffects(ctx, engine, chain, blocks[len(blocks)-1].Number, requests, &out)
			}
			engine.Close()
			if err != nil {
				return out, fmt.Errorf("chain %d at node %d: %w", chain, i, err)
			}
		}
	}
	return out, nil
}

// ask calls a method for each of some first arguments. An answer is nil if the client has none.
func ask[T, A any](ctx context.Context, engine *ethclient.Client, method string, args []A, more ...any) ([]*T, error) {
	answers, calls := make([]*T, len(args)), make([]rpc.BatchElem, len(args))
	for i, arg := range args {
		calls[i] = rpc.BatchElem{Method: method, Args: append([]any{arg}, more...), Result: &answers[i]}
	}
	for batch := range slices.Chunk(calls, batchSize) {
		if err := engine.Client().BatchCallContext(ctx, batch); err != nil {
			return nil, fmt.Errorf("%s: %w", method, err)
		}
		for _, call := range batch {
			if call.Error != nil {
				return nil, fmt.Errorf("%s of %v: %w", method, call.Args[0], call.Error)
			}
		}
	}
	return answers, nil
}

func readBlocks(ctx context.Context, engine *ethclient.Client, from, to uint64) (blocks []check.Block, _ error) {
	var numbers []hexutil.Uint64
	for n := from; n <= to; n++ {
		numbers = append(numbers, hexutil.Uint64(n))
	}
	answers, err := ask[struct {
		Hash, ParentHash common.Hash
		Timestamp        hexutil.Uint64
		Transactions     []common.Hash
	}](ctx, engine, "eth_getBlockByNumber", numbers, false)
	for i, b := range answers {
		if b == nil {
			return nil, fmt.Errorf("block %d, which was announced: %w", numbers[i], ethereum.NotFound)
		}
		blocks = append(blocks, check.Block{Number: uint64(numbers[i]), Hash: b.Hash, Parent: b.ParentHash, Time: uint64(b.Timestamp), Txs: b.Transactions})
	}
	return blocks, err
}

// readEffects adds what the requests' payees have after a block, and which of their transactions have reverted.
func readEffects(ctx context.Context, engine *ethclient.Client, chain, number uint64, requests []history.Request, out *check.Outcome) error {
	var txs []common.Hash
	for _, req := range requests {
		for _, tx := range req.Known() {
			if tx.Chain == chain {
				txs = append(txs, tx.Hash)
			}
		}
		for _, p := range req.Payments {
			if p.Chain != chain {
				continue
			}
			has, err := balance(ctx, engine, p, new(big.Int).SetUint64(number))
			if err != nil {
				return fmt.Errorf("balance of %s: %w", p.To, err)
			}
			out.Balances = append(out.Balances, check.Balance{Payment: p, Has: has.Uint64()})
		}
	}
	receipts, err := ask[struct{ Status hexutil.Uint64 }](ctx, engine, "eth_getTransactionReceipt", txs)
	for i, receipt := range receipts {
		if receipt != nil && receipt.Status == 0 {
			out.Reverted = append(out.Reverted, history.Tx{Chain: chain, Hash: txs[i]})
		}
	}
	return err
}

func balance(ctx context.Context, engine *ethclient.Client, p history.Payment, at *big.Int) (*big.Int, error) {
	if p.Token == (common.Address{}) {
		return engine.BalanceAt(ctx, p.To, at)
	}
	data := slices.Concat(crypto.Keccak256([]byte("balanceOf(address)"))[:4], common.LeftPadBytes(p.To[:], 32))
	word, err := engine.CallContract(ctx, ethereum.CallMsg{To: &p.Token, Data: data}, at)
	return new(big.Int).SetBytes(word), err
}
