package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/txintent"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// messageTime bounds the wait for a message that is never relayed.
const messageTime = 20 * time.Second

// Events of the L2ToL2CrossDomainMessenger. Of the first the topics are destination, target and
// nonce, of the second source, nonce and message hash.
var (
	sentMessage    = crypto.Keccak256Hash([]byte("SentMessage(uint256,address,uint256,address,bytes)"))
	relayedMessage = crypto.Keccak256Hash([]byte("RelayedMessage(uint256,uint256,bytes32,bytes32)"))
)

// messages sends plain transactions on the first chain, each with a message to the second. Ours
// relays them itself. Stock has a relayer beside it, which hears of each head at once, and is the
// only one there is: nothing is faster that goes by what is in blocks.
func (c *Config) messages(ctx context.Context, s *system, senders []*sender) (figures, error) {
	from, to := s.chains[0], s.chains[1]
	ctx, cancel := context.WithTimeout(ctx, messageTime)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	var relaying sync.WaitGroup
	defer relaying.Wait()
	defer fail(nil)
	if s.shared == "" {
		r := &relayer{from: from, to: to, on: s, account: senders[0]}
		relaying.Go(func() { fail(fmt.Errorf("relayer: %w", devnet.FollowHeads(ctx, s.ws[from], r.relay))) })
	}
	txs, err := signLoad(senders[1:], s.chains[:1], lightRate*c.pick(2, 4), func(chain uint64, _ common.Address, i int) devnet.Tx {
		return devnet.SendETH(chain, 0, recipient(i), to, common.Big1)
	})
	if err != nil {
		return nil, err
	}
	sent, err := s.trickle(ctx, txs)
	if err != nil {
		return nil, err
	}
	done, err := s.awaitRelayed(ctx, from, to, len(sent))
	if err != nil {
		return nil, err
	}
	var apart, latency []time.Duration
	for _, m := range done {
		seen, err := s.heads.await(ctx, m.by)
		if err != nil {
			return nil, err
		}
		apart = append(apart, time.Duration(m.executed-m.initiated)*time.Second)
		latency = append(latency, seen.Sub(sent[m.tx]))
	}
	return figures{MessageP50: report.SpreadOf(latency).P50, MessageSlots: float64(report.Percentile(apart, 50) / blockTime)}, nil
}

// relayedOnce is a message that was executed.
type relayedOnce struct {
	tx, by              common.Hash // that sent it, and that executed it
	initiated, executed uint64      // timestamps of their blocks
}

// awaitRelayed waits until n messages have been executed.
func (s *system) awaitRelayed(ctx context.Context, from, to uint64, n int) ([]relayedOnce, error) {
	var out []relayedOnce
	err := devnet.WaitFor(ctx, fmt.Sprintf("%d messages to be executed on chain %d of %s", n, to, s.name), func(ctx context.Context) (bool, error) {
		sends, err := s.logs(ctx, from, sentMessage)
		if err != nil {
			return false, err
		}
		relays, err := s.logs(ctx, to, relayedMessage)
		if err != nil {
			return false, err
		}
		by := map[common.Hash]types.Log{}
		for _, l := range relays {
			by[l.Topics[2]] = l
		}
		out = out[:0]
		for _, l := range sends {
			if r, ok := by[l.Topics[3]]; ok {
				out = append(out, relayedOnce{l.TxHash, r.TxHash, l.BlockTimestamp, r.BlockTimestamp})
			}
		}
		return len(out) == n, nil
	})
	return out, err
}

func (s *system) logs(ctx context.Context, chain uint64, event common.Hash) ([]types.Log, error) {
	return s.eth[chain].FilterLogs(ctx, ethereum.FilterQuery{
		FromBlock: common.Big0, Addresses: []common.Address{predeploys.L2toL2CrossDomainMessengerAddr}, Topics: [][]common.Hash{{event}},
	})
}

// relayer executes messages from one chain on another as soon as a head has them, as relayers of
// stock chains do.
type relayer struct {
	from, to uint64
	on       *system
	account  *sender
}

// relay sends what executes the messages of one block.
func (r *relayer) relay(ctx context.Context, c *ethclient.Client, h *types.Header) error {
	hash := h.Hash()
	logs, err := c.FilterLogs(ctx, ethereum.FilterQuery{
		BlockHash: &hash, Addresses: []common.Address{predeploys.L2toL2CrossDomainMessengerAddr}, Topics: [][]common.Hash{{sentMessage}},
	})
	if err != nil {
		return err
	}
	var txs []*types.Transaction
	for _, l := range logs {
		t := &txintent.RelayTrigger{Payload: messages.LogToMessagePayload(&l), ExecTrigger: txintent.ExecTrigger{
			Executor: predeploys.L2toL2CrossDomainMessengerAddr,
			Msg:      devnet.MessageOf(&l, r.from, h.Time),
		}}
		data, err := t.EncodeInput()
		if err != nil {
			return err
		}
		list, err := t.AccessList()
		if err != nil {
			return err
		}
		tx, err := r.account.Sign(devnet.Tx{
			Chain: r.to, Nonce: r.account.nonces[r.to], Gas: 500_000, To: predeploys.L2toL2CrossDomainMessengerAddr, Data: data, AccessList: list,
		})
		if err != nil {
			return err
		}
		r.account.nonces[r.to]++
		txs = append(txs, tx)
	}
	if len(txs) == 0 {
		return nil
	}
	return send(ctx, r.on.clients[r.to], txs)
}
