package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/big"
	"runtime"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// sender is an account that only the benchmark uses, with its next nonce on each chain.
type sender struct {
	devnet.Account
	nonces map[uint64]uint64
	mu     sync.Mutex // for next
}

// next signs a workload's i-th transaction as the sender's next one.
func (s *sender) next(w workload, chain uint64, i int) (*types.Transaction, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	tx := w(chain, s.Address, i)
	tx.Nonce = s.nonces[chain]
	s.nonces[chain]++
	return s.Sign(tx)
}

// funds is what a sender gets, 5 ETH in wei: all of them together less than a development account has.
var funds = new(big.Int).Mul(big.NewInt(5), big.NewInt(1e18))

// newSenders makes n accounts, the same in every run.
func newSenders(n int) []*sender {
	out := make([]*sender, n)
	for i := range out {
		key := must.Get(crypto.ToECDSA(crypto.Keccak256(binary.BigEndian.AppendUint64([]byte("bench"), uint64(i)))))
		out[i] = &sender{Account: devnet.NewAccount(key), nonces: map[uint64]uint64{}}
	}
	return out
}

// fund makes n senders, and waits until they have money on every chain.
func fund(ctx context.Context, s *system, n int) ([]*sender, error) {
	senders := newSenders(n)
	from := []*sender{{Account: devnet.MustUser(0), nonces: map[uint64]uint64{}}}
	if err := s.renumber(ctx, from); err != nil {
		return nil, err
	}
	txs, err := signLoad(from, s.chains, n, func(chain uint64, _ common.Address, i int) devnet.Tx {
		return devnet.Transfer(chain, 0, senders[i].Address, funds)
	})
	if err != nil {
		return nil, err
	}
	for chain, list := range txs {
		if err := send(ctx, s.clients[chain], list); err != nil {
			return nil, fmt.Errorf("chain %d: fund senders: %w", chain, err)
		}
	}
	for chain, list := range txs {
		if _, err := devnet.AwaitSuccess(ctx, s.eth[chain], list[n-1]); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return senders, s.renumber(ctx, senders)
}

// load is signed transactions, by chain.
type load map[uint64][]*types.Transaction

// signLoad signs n transactions for each chain.
func signLoad(senders []*sender, chains []uint64, n int, w workload) (_ load, err error) {
	out := load{}
	for _, chain := range chains {
		if out[chain], err = sign(senders, w, chain, n); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// renumber sets the senders' nonces to those of the chains, when nothing of theirs is under way.
func (s *system) renumber(ctx context.Context, senders []*sender) error {
	for _, chain := range s.chains {
		for _, by := range senders {
			n, err := s.eth[chain].NonceAt(ctx, by.Address, nil)
			if err != nil {
				return fmt.Errorf("chain %d of %s: %w", chain, s.name, err)
			}
			by.nonces[chain] = n
		}
	}
	return nil
}

// batchSize is how many transactions go into one request.
const batchSize = 250

// send hands transactions to a chain's pool, all of which it has to take.
func send(ctx context.Context, c *rpc.Client, txs []*types.Transaction) error {
	return sendUnless(ctx, c, txs, func(error) bool { return false })
}

// sendUnless is send, but for refusals that are expected.
func sendUnless(ctx context.Context, c *rpc.Client, txs []*types.Transaction, expected func(error) bool) error {
	for some := range slices.Chunk(txs, batchSize) {
		batch := make([]rpc.BatchElem, len(some))
		for i, tx := range some {
			raw, err := tx.MarshalBinary()
			if err != nil {
				return err
			}
			batch[i] = rpc.BatchElem{Method: "eth_sendRawTransaction", Args: []any{hexutil.Bytes(raw)}, Result: new(common.Hash)}
		}
		if err := c.BatchCallContext(ctx, batch); err != nil {
			return err
		}
		for _, e := range batch {
			if e.Error != nil && !expected(e.Error) {
				return e.Error
			}
		}
	}
	return nil
}

// sign makes n transactions of a workload for a chain, from all senders in turn. It takes the
// time of all processors, so nothing is measured meanwhile.
func sign(senders []*sender, w workload, chain uint64, n int) ([]*types.Transaction, error) {
	out := make([]*types.Transaction, n)
	group := new(errgroup.Group)
	group.SetLimit(runtime.NumCPU())
	for i, s := range senders {
		group.Go(func() (err error) {
			for j := i; j < n && err == nil; j += len(senders) {
				out[j], err = s.next(w, chain, j)
			}
			return err
		})
	}
	return out, group.Wait()
}
