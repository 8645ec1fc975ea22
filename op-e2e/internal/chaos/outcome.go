package chaos

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// outcome reads the chains up to the newest timestamp that all have reached at node 0.
func (s *side) outcome(ctx context.Context) (out check.Outcome, _ error) {
	engines := s.nodes[0].Engines
	until := uint64(math.MaxUint64)
	for chain, engine := range engines {
		head, err := engine.HeaderByNumber(ctx, nil)
		if err != nil {
			return out, fmt.Errorf("head of chain %d: %w", chain, err)
		}
		until = min(until, head.Time)
	}
	last := func(chain uint64) uint64 {
		rollup := s.Genesis().Rollup[chain]
		return (until - rollup.Genesis.L2Time) / rollup.BlockTime
	}
	for _, r := range s.users.History() { // first, as clients keep only the newest states
		for _, p := range r.Payments {
			has, err := balance(ctx, engines[p.Chain], p, last(p.Chain))
			if err != nil {
				return out, fmt.Errorf("balance on chain %d: %w", p.Chain, err)
			}
			out.Balances = append(out.Balances, check.Balance{Payment: p, Has: has})
		}
	}
	out.Blocks = map[uint64][]check.Block{}
	for _, chain := range schedule.Chains {
		for number := range last(chain) + 1 {
			b, err := block(ctx, engines[chain], number)
			if err != nil {
				return out, fmt.Errorf("block %d of chain %d: %w", number, chain, err)
			}
			out.Blocks[chain] = append(out.Blocks[chain], b)
		}
		for node := 1; node < len(s.nodes); node++ {
			// A node may be a few blocks behind. One that lacks more has not recovered, which is reported.
			for number := last(chain); number > 0 && number+8 > last(chain); number-- {
				if b, err := block(ctx, s.nodes[node].Engines[chain], number); err == nil {
					out.Tips = append(out.Tips, check.Head{Node: node, Chain: chain, Number: number, Hash: b.Hash})
					break
				}
			}
		}
	}
	return out, nil
}

func block(ctx context.Context, engine *ethclient.Client, number uint64) (check.Block, error) {
	var b *struct {
		Hash         common.Hash
		Timestamp    hexutil.Uint64
		Transactions []common.Hash
	}
	if err := engine.Client().CallContext(ctx, &b, "eth_getBlockByNumber", hexutil.Uint64(number), false); err != nil {
		return check.Block{}, err
	}
	if b == nil {
		return check.Block{}, ethereum.NotFound
	}
	return check.Block{Hash: b.Hash, Time: uint64(b.Timestamp), Txs: b.Transactions}, nil
}

func balance(ctx context.Context, engine *ethclient.Client, p history.Payment, number uint64) (uint64, error) {
	at := new(big.Int).SetUint64(number)
	if p.Token == (common.Address{}) {
		wei, err := engine.BalanceAt(ctx, p.To, at)
		if err != nil {
			return 0, err
		}
		return wei.Uint64(), nil
	}
	data := slices.Concat(crypto.Keccak256([]byte("balanceOf(address)"))[:4], common.LeftPadBytes(p.To[:], 32))
	word, err := engine.CallContract(ctx, ethereum.CallMsg{To: &p.Token, Data: data}, at)
	return new(big.Int).SetBytes(word).Uint64(), err
}
