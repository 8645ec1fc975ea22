package lonegeth

import (
	"encoding/json"
	"fmt"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
)

// Follow makes the chain's head that of op-geth. From the newest block that both have, it imports the blocks that have been
// built before, and has op-geth build the others. After an error it can be called again.
func (g *Geth) Follow(c *Chain) error {
	shared, err := g.newestShared(c)
	if err != nil {
		return err
	}
	if _, err := g.choose(c, shared, nil); err != nil {
		return err
	}
	for number := shared + 1; number <= c.Head(); number++ {
		if err := g.add(c, number); err != nil {
			return fmt.Errorf("block %d, after %d: %w", number, shared, err)
		}
	}
	head, err := g.header("latest")
	if err != nil {
		return err
	}
	if head.Hash() != g.hash(c, c.Head()) {
		return fmt.Errorf("op-geth has accepted blocks %d to %d, but its head is %d (%s)", shared+1, c.Head(), head.Number, head.Hash())
	}
	return nil
}

// SetHead has op-geth delete the blocks after one.
func (g *Geth) SetHead(number uint64) error {
	return g.call(nil, "debug_setHead", hexutil.Uint64(number))
}

func (g *Geth) newestShared(c *Chain) (uint64, error) {
	header, err := g.header("latest")
	for ; err == nil; header, err = g.header(header.ParentHash) {
		number := header.Number.Uint64()
		if number <= c.Head() && header.Hash() == g.hash(c, number) {
			return number, nil
		}
	}
	return 0, err
}

func (g *Geth) add(c *Chain, number uint64) error {
	b := c.block(number)
	if b.payload == nil {
		if err := g.build(c, number); err != nil {
			return err
		}
	}
	var status engine.PayloadStatusV1
	if err := g.engine.CallContext(g.ctx, &status, "engine_newPayloadV4", b.payload, []any{}, common.Hash{}, []any{}); err != nil {
		return fmt.Errorf("newPayload: %w", err)
	}
	if err := valid(status); err != nil {
		return fmt.Errorf("newPayload: %w", err)
	}
	_, err := g.choose(c, number, nil)
	return err
}

func (g *Geth) build(c *Chain, number uint64) error {
	b := c.block(number)
	parent, err := g.header(g.hash(c, number-1))
	if err != nil {
		return err
	}
	attributes := &engine.PayloadAttributes{
		Timestamp: parent.Time + 1, SuggestedFeeRecipient: parent.Coinbase, Withdrawals: types.Withdrawals{}, BeaconRoot: new(common.Hash),
		NoTxPool: true, GasLimit: &parent.GasLimit, EIP1559Params: make([]byte, 8), MinBaseFee: new(uint64),
	}
	for _, tx := range b.transactions() {
		raw, err := tx.MarshalBinary()
		if err != nil {
			return err
		}
		attributes.Transactions = append(attributes.Transactions, raw)
	}
	id, err := g.choose(c, number-1, attributes)
	if err != nil {
		return err
	}
	var envelope struct{ ExecutionPayload json.RawMessage }
	if err := g.engine.CallContext(g.ctx, &envelope, "engine_getPayloadV5", id); err != nil {
		return fmt.Errorf("getPayload: %w", err)
	}
	var built struct{ BlockHash common.Hash }
	if err := json.Unmarshal(envelope.ExecutionPayload, &built); err != nil {
		return err
	}
	b.hash = built.BlockHash
	b.payload = envelope.ExecutionPayload
	return nil
}

// choose names a block as the head. With attributes, op-geth begins the next.
func (g *Geth) choose(c *Chain, head uint64, attributes *engine.PayloadAttributes) (*engine.PayloadID, error) {
	final := g.hash(c, min(c.Finalized, head))
	state := engine.ForkchoiceStateV1{HeadBlockHash: g.hash(c, head), SafeBlockHash: final, FinalizedBlockHash: final}
	var answer engine.ForkChoiceResponse
	err := g.engine.CallContext(g.ctx, &answer, "engine_forkchoiceUpdatedV3", state, attributes)
	if err == nil {
		err = valid(answer.PayloadStatus)
	}
	if err != nil {
		return nil, fmt.Errorf("forkchoiceUpdated to block %d: %w", head, err)
	}
	return answer.PayloadID, nil
}

func valid(status engine.PayloadStatusV1) error {
	switch {
	case status.Status == engine.VALID:
		return nil
	case status.ValidationError != nil:
		return fmt.Errorf("%s: %s", status.Status, *status.ValidationError)
	default:
		return fmt.Errorf("the status is %s", status.Status)
	}
}

// hash is zero for a block that has not been built.
func (g *Geth) hash(c *Chain, number uint64) common.Hash {
	if number == 0 {
		return g.genesis
	}
	return c.block(number).hash
}

// header takes a hash, a number or a tag.
func (g *Geth) header(block any) (header *types.Header, _ error) {
	method := "eth_getHeaderByNumber"
	if _, byHash := block.(common.Hash); byHash {
		method = "eth_getHeaderByHash"
	}
	if err := g.call(&header, method, block); err != nil {
		return nil, err
	}
	if header == nil {
		return nil, fmt.Errorf("op-geth has no block %v", block)
	}
	return header, nil
}
