package anvil

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// signed returns the transaction that a request describes, with its sender's signature or a mock one.
func (n *Node) signed(r *request) (hexutil.Bytes, error) {
	d, err := n.readDraft(r)
	if err != nil {
		return nil, err
	}
	if !n.wallet.canSend(r.chain, *d.From) && r.method != "eth_sendUnsignedTransaction" {
		return nil, ethrpc.Invalid("No Signer available for %s on chain %s: call anvil_impersonateAccount at this chain's URL first", d.From, r.chain.ID)
	}
	if err := n.fillFeesAndGas(r.chain, d); err != nil {
		return nil, err
	}
	tx, err := n.wallet.signTransaction(r.chain, *d.From, d.transaction(r.chain))
	if err != nil {
		return nil, err
	}
	return tx.MarshalBinary()
}

func (n *Node) signTransaction(r *request) (any, error) { return n.signed(r) }

func (n *Node) sendTransaction(r *request) (any, error) {
	raw, err := n.signed(r)
	if err != nil {
		return nil, err
	}
	return n.send(r.chain, raw)
}

func (n *Node) sendRawTransaction(r *request) (any, error) {
	var raw hexutil.Bytes
	if err := r.decode(1, &raw); err != nil {
		return nil, err
	}
	return n.send(r.chain, raw)
}

func (n *Node) send(c *network.Chain, raw hexutil.Bytes) (hash common.Hash, _ error) {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return hash, ethrpc.Invalid("the transaction cannot be decoded: %v", err)
	}
	// A mempool would keep it, and the test would wait for ever.
	if baseFee := c.NextBaseFee(); tx.GasFeeCapIntCmp(baseFee) < 0 {
		return hash, errorOf(codeRejected, "%v: maxFeePerGas: %s, baseFee: %s", core.ErrFeeCapTooLow, tx.GasFeeCap(), baseFee)
	}
	if err := c.CheckMessages(tx); err != nil {
		return hash, errorOf(codeRejected, "the transaction executes an invalid message: %v", err)
	}
	err := c.Send(tx)
	if hasCode(err, codeDefault) {
		return hash, errorOf(codeRejected, "%v", err)
	} else if err != nil {
		return hash, err
	}
	return tx.Hash(), n.mineIfAutomatic()
}

// syncSends answer with the receipt, and stand for these methods otherwise.
var syncSends = map[string]string{"eth_sendRawTransactionSync": "eth_sendRawTransaction", "eth_sendTransactionSync": "eth_sendTransaction"}

const (
	usualSyncTime = 30 * time.Second
	syncPoll      = 10 * time.Millisecond
)

// sendSync does not hold the lock while it waits: another call may have to mine.
func (n *Node) sendSync(ctx context.Context, r *request) (any, error) {
	var tx json.RawMessage
	var milliseconds input.Number
	if err := r.decode(1, &tx, &milliseconds); err != nil {
		return nil, err
	}
	hash, err := n.call(&request{r.chain, syncSends[r.method], []json.RawMessage{tx}})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(min(milliseconds, longestWait))*time.Millisecond, usualSyncTime))
	defer cancel()
	for {
		receipt, err := n.call(&request{r.chain, "eth_getTransactionReceipt", []json.RawMessage{fmt.Appendf(nil, "%q", hash)}})
		if text, _ := receipt.(json.RawMessage); err != nil || string(text) != "null" {
			return receipt, err
		}
		select {
		case <-time.After(syncPoll):
		case <-ctx.Done():
			return nil, &gethrpc.JsonError{Code: codeTimeout, Message: "the transaction still waits: mine a block, or fill the gap in its sender's nonces", Data: hash}
		}
	}
}
