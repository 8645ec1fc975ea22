// Package relay makes relay transactions: each executes an L2ToL2 message on its destination.
package relay

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Events of L2ToL2CrossDomainMessenger.
var (
	sentMessage    = crypto.Keccak256Hash([]byte("SentMessage(uint256,address,uint256,address,bytes)"))
	relayedMessage = crypto.Keccak256Hash([]byte("RelayedMessage(uint256,uint256,bytes32,bytes32)"))
)

// ErrNotSent says that a log is not a message that can be relayed to the chain.
var ErrNotSent = errors.New("not a SentMessage log of L2ToL2CrossDomainMessenger for this chain")

// Log is a log, the chain that emitted it, and the slot of its block.
type Log struct {
	Chain sequence.ChainID
	Slot  sequence.Slot
	*types.Log
}

// Pending returns the messages in a bundle's logs that were sent to dest and not relayed there yet, in their
// order. A message counts once, with its first log: a chain that has crossed Lagoon with an earlier messenger can send it again.
func Pending(dest sequence.ChainID, logs []Log) []Log {
	type message struct {
		source sequence.ChainID
		nonce  common.Hash
	}
	gone := map[message]bool{}
	for _, l := range logs {
		// RelayedMessage(source, messageNonce, messageHash): all indexed.
		if l.Chain == dest && isMessenger(l.Log, relayedMessage) {
			if source := l.Topics[1].Big(); source.IsUint64() {
				gone[message{sequence.ChainID(source.Uint64()), l.Topics[2]}] = true
			}
		}
	}
	var out []Log
	for _, l := range logs {
		m := message{l.Chain, common.Hash{}}
		if !sentTo(dest, l.Log) {
			continue
		}
		m.nonce = l.Topics[3]
		if !gone[m] {
			gone[m] = true
			out = append(out, l)
		}
	}
	return out
}

// Relays says whether a transaction calls the L2ToL2CrossDomainMessenger and has relayed a message, by its logs.
func Relays(raw []byte, logs []*types.Log) bool {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil || tx.To() == nil || *tx.To() != predeploys.L2toL2CrossDomainMessengerAddr {
		return false
	}
	return slices.ContainsFunc(logs, func(l *types.Log) bool { return isMessenger(l, relayedMessage) })
}

// Delivers says whether a transaction has relayed a message, by its logs, and has added neither ether nor authorizations.
func Delivers(raw []byte, logs []*types.Log, m Log) bool {
	tx := new(types.Transaction)
	if tx.UnmarshalBinary(raw) != nil || tx.Value().Sign() != 0 || tx.Type() == types.SetCodeTxType {
		return false
	}
	return slices.ContainsFunc(logs, func(l *types.Log) bool {
		return isMessenger(l, relayedMessage) && l.Topics[1] == m.Chain.ID().Bytes32() && l.Topics[2] == m.Topics[3]
	})
}

// Destination returns the chain to which a log sends an L2ToL2 message. It returns false if the log sends none,
// or if the destination cannot be in a set.
func Destination(l *types.Log) (sequence.ChainID, bool) {
	if !isMessenger(l, sentMessage) {
		return 0, false
	}
	dest := l.Topics[1].Big()
	return sequence.ChainID(dest.Uint64()), dest.IsUint64()
}

// ExecutedSlot returns the storage slot of the destination's messenger that is set once a message is executed:
// successfulMessages[Hashing.hashL2toL2CrossDomainMessage(…)]. The log must have a Destination.
func ExecutedSlot(m Log) common.Hash {
	const word = common.HashLength
	source := m.Chain.ID().Bytes32()
	sender := common.BytesToHash(Sender(m.Log).Bytes())
	offset := common.Hash{word - 1: 6 * word}
	message := m.Data[min(len(m.Data), 2*word):] // its length and padded bytes
	hash := crypto.Keccak256(m.Topics[1][:], source[:], m.Topics[3][:], sender[:], m.Topics[2][:], offset[:], message)
	return crypto.Keccak256Hash(hash, make([]byte, word)) // the mapping is the contract's first variable
}

// sentTo says whether a log sends an L2ToL2 message to a chain.
func sentTo(dest sequence.ChainID, l *types.Log) bool {
	to, ok := Destination(l)
	return ok && to == dest
}

func isMessenger(l *types.Log, event common.Hash) bool {
	return l.Address == predeploys.L2toL2CrossDomainMessengerAddr && len(l.Topics) == 4 && l.Topics[0] == event
}

// Config bounds the cost of relays for the operator.
type Config struct {
	// Gas is how much gas a message may use besides the transaction's intrinsic gas.
	Gas uint64
	// Tip is the priority fee per gas, in wei. The fee cap is the block's base fee plus Tip.
	Tip *big.Int
}

// DefaultConfig has enough gas for a bridged token with a swap. It pays no tip: see Tipping.
func DefaultConfig() Config { return Config{Gas: 1_000_000, Tip: new(big.Int)} }

// Relayer signs relay transactions with the operator's relayer key.
type Relayer struct {
	cfg  Config
	addr common.Address
	// sign has the key in its closure. So the key cannot be printed with the Relayer.
	sign func(dest sequence.ChainID, tx *types.DynamicFeeTx) (*types.Transaction, error)
}

// New makes a relayer. Fields of cfg that are zero have the values of DefaultConfig.
func New(key *ecdsa.PrivateKey, cfg Config) (*Relayer, error) { return NewWith(keys.Local(key), cfg) }

// NewWith is New for a key that may be remote. Signing can then fail with keys.ErrAway.
func NewWith(key keys.Key, cfg Config) (*Relayer, error) {
	if key == nil {
		return nil, errors.New("relayer key is missing")
	}
	if cfg.Gas == 0 {
		cfg.Gas = DefaultConfig().Gas
	}
	if cfg.Tip == nil {
		cfg.Tip = new(big.Int)
	}
	if cfg.Tip.Sign() < 0 {
		return nil, fmt.Errorf("relayer tip is %s wei, expected 0 or more", cfg.Tip)
	}
	return &Relayer{
		cfg: cfg, addr: key.Address(),
		sign: func(_ sequence.ChainID, tx *types.DynamicFeeTx) (*types.Transaction, error) {
			return key.SignTx(types.NewTx(tx))
		},
	}, nil
}

// Tipping returns the same relayer with another tip, if that is higher.
func (r *Relayer) Tipping(tip *big.Int) *Relayer {
	other := *r
	if tip.Cmp(r.cfg.Tip) > 0 {
		other.cfg.Tip = tip
	}
	return &other
}

// Address returns the account that pays for the relays. It needs ETH on every chain.
func (r *Relayer) Address() common.Address { return r.addr }

func (r *Relayer) String() string { return "relayer " + r.addr.Hex() }

// Transaction makes the signed transaction that executes message l on dest, as an EIP-2718 envelope. It calls
// relayMessage, and declares the message in its access list as the interop specification requires
// ("Access list", interop/predeploys). header is of dest's open block, and nonce is the relayer's there. The
// message was sent on src in its block of the slot. l has the block's number and the log's final index.
// Error: ErrNotSent.
func (r *Relayer) Transaction(dest sequence.ChainID, header engine.Header, nonce uint64, src sequence.ChainID, slot sequence.Slot, l *types.Log) ([]byte, error) {
	fail := func(err error) ([]byte, error) {
		return nil, fmt.Errorf("relaying log %d of block %d of chain %s to chain %s in slot %d: %w", l.Index, l.BlockNumber, src, dest, slot, err)
	}
	if !sentTo(dest, l) {
		return fail(ErrNotSent)
	}
	if src == dest {
		return fail(fmt.Errorf("%w: it was sent on the same chain", ErrNotSent))
	}
	data, access, err := relayCall(Log{Chain: src, Slot: slot, Log: l})
	if err != nil {
		return fail(err)
	}
	gas, err := r.gas(data, access)
	if err != nil {
		return fail(err)
	}
	raw, err := r.Call(dest, header, nonce, engine.Call{To: predeploys.L2toL2CrossDomainMessengerAddr, Data: data, Gas: gas, AccessList: access})
	if err != nil {
		return fail(err)
	}
	return raw, nil
}

var relayMessage = w3.MustNewFunc("relayMessage((address Origin, uint256 Block, uint256 Index, uint256 Time, uint256 Chain), bytes)", "bytes")

// relayCall returns the input of relayMessage for a log, and the access list that declares the message.
func relayCall(l Log) ([]byte, types.AccessList, error) {
	payload := messages.LogToMessagePayload(l.Log)
	id := messages.Identifier{Origin: l.Address, BlockNumber: l.BlockNumber, LogIndex: uint32(l.Index), Timestamp: uint64(l.Slot), ChainID: l.Chain.ID()}
	message := messages.Message{Identifier: id, PayloadHash: crypto.Keccak256Hash(payload)}
	access := types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList([]messages.Access{message.Access()})}}

	type tuple struct {
		Origin                    common.Address
		Block, Index, Time, Chain *big.Int
	}
	word := func(n uint64) *big.Int { return new(big.Int).SetUint64(n) }
	data, err := relayMessage.EncodeArgs(&tuple{id.Origin, word(id.BlockNumber), word(uint64(id.LogIndex)), word(id.Timestamp), id.ChainID.ToBig()}, payload)
	return data, access, err
}

// gas returns the transaction's gas limit: the intrinsic gas and what the message may use, and at least the
// floor for calldata since Isthmus.
func (r *Relayer) gas(data []byte, access types.AccessList) (uint64, error) {
	intrinsic, err := core.IntrinsicGas(data, access, nil, false, true, true, true)
	if err != nil {
		return 0, err
	}
	floor, err := core.FloorDataGas(data)
	if err != nil {
		return 0, err
	}
	return max(intrinsic+r.cfg.Gas, floor), nil
}

// Call signs a call as a transaction of the relayer, at the fees of a relay.
func (r *Relayer) Call(chain sequence.ChainID, header engine.Header, nonce uint64, call engine.Call) ([]byte, error) {
	if header.BaseFee == nil {
		return nil, errors.New("the open block has no base fee")
	}
	tx, err := r.sign(chain, &types.DynamicFeeTx{
		ChainID: chain.ID().ToBig(), Nonce: nonce, To: &call.To, Value: call.Value, Gas: call.Gas, Data: call.Data, AccessList: call.AccessList,
		GasTipCap: r.cfg.Tip, GasFeeCap: new(big.Int).Add(header.BaseFee, r.cfg.Tip),
	})
	if err != nil {
		return nil, err
	}
	return tx.MarshalBinary()
}
