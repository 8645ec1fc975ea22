package network

import (
	"context"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/types/interoptypes"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// history is the executor's. It reads the chains' receipts, so it follows reverts and jumps in time by itself.
type history map[sequence.ChainID]*Chain

func (h history) Contains(id sequence.ChainID, head eth.BlockID, q messages.ContainsQuery) error {
	blocks := h[id].blocks
	header := blocks.GetHeaderByNumber(q.BlockNum)
	if header == nil || q.BlockNum > head.Number || header.Time != q.Timestamp {
		return executor.ErrNoSuchMessage
	}
	logs := executor.Logs(blocks.GetReceiptsByHash(header.Hash()))
	if int(q.LogIdx) >= len(logs) {
		return executor.ErrNoSuchMessage
	}
	have := messages.ChecksumArgs{BlockNumber: q.BlockNum, LogIndex: q.LogIdx, Timestamp: header.Time, ChainID: id.ID(), LogHash: logs[q.LogIdx].Hash()}
	if have.Checksum() != q.Checksum {
		return executor.ErrNoSuchMessage
	}
	return nil
}

func (h history) Head(id sequence.ChainID) (eth.BlockRef, bool) {
	return *eth.BlockRefFromHeader(h[id].Head()), true
}

func (history) Append(context.Context, sequence.ChainID, eth.BlockRef, []executor.Log) error {
	return nil
}

// CheckMessages refuses a transaction that executes an invalid message, as the mempool of a real chain does.
func (c *Chain) CheckMessages(tx *types.Transaction) error {
	next := messages.ExecutingDescriptor{ChainID: c.ID.ID(), Timestamp: c.network.Clock.Next()}
	accessList := interoptypes.TxToInteropAccessList(tx)
	if err := c.network.checkNoOldMessage(accessList); err != nil {
		return err
	}
	return c.network.executor.CheckAccessList(accessList, safety.CrossUnsafe, next)
}

// followMessages adds those of a sealed slot to the undelivered ones, and removes what was delivered or has expired.
func (n *Network) followMessages(s *slot) {
	if !n.relays.Plain() {
		return
	}
	for step, tx := range s.transactions {
		for _, l := range tx.Logs {
			if dest, ok := relay.Destination(l); ok && n.byID[dest] != nil && n.relays.Takes(l) {
				n.undelivered = append(n.undelivered, relay.Log{Chain: step.Chain, Slot: s.time, Log: l})
			}
		}
	}
	n.undelivered = slices.DeleteFunc(n.undelivered, func(m relay.Log) bool {
		dest, _ := relay.Destination(m.Log)
		executed := n.storage(dest, predeploys.L2toL2CrossDomainMessengerAddr, []common.Hash{relay.ExecutedSlot(m)})
		delivered := len(executed) > 0 && executed[0] != common.Hash{}
		expired := !delivered && uint64(s.time-m.Slot) > depset.MessageExpiryTimeSecondsInterop
		if expired {
			n.report.Expired = append(n.report.Expired, m)
		}
		return delivered || expired
	})
}

// backlog has the messages that failed least often first, since failures use up their sender's share of a slot.
func (n *Network) backlog() *backlog.Backlog {
	byFailures := func(a, b relay.Log) int { return n.failures[a.Log] - n.failures[b.Log] }
	return backlog.Of(slices.SortedStableFunc(slices.Values(n.undelivered), byFailures))
}

func (n *Network) noteFailures(tried *backlog.Backlog) {
	others, failed := tried.Due(math.MaxInt64)
	held := slices.DeleteFunc(others, func(m *backlog.Message) bool { return !tried.Held(m) })
	for _, m := range slices.Concat(failed, held) {
		n.failures[m.Log.Log]++
	}
}

// RelayOf returns the call that would deliver a message in the next block.
func (n *Network) RelayOf(m relay.Log) (*Chain, ethrpc.Call, error) {
	dest, _ := relay.Destination(m.Log)
	if err := n.openSlot(); err != nil {
		return nil, ethrpc.Call{}, err
	}
	raw, err := n.relayer.Transaction(dest, n.slot.sessions[dest].Header(), 0, m.Chain, m.Slot, m.Log)
	if err != nil {
		return nil, ethrpc.Call{}, err
	}
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return nil, ethrpc.Call{}, err
	}
	return n.byID[dest], ethrpc.NewCall(n.relayer.Address(), tx), nil
}
