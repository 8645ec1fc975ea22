package synccall

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

// tokenBridge is SuperchainTokenBridge, which upstream no longer names.
var tokenBridge = common.HexToAddress("0x4200000000000000000000000000000000000028")

var bridgeABI = mustABI(`[
{"type": "function", "name": "relayETH", "inputs": [{"type": "address"}, {"type": "address"}, {"type": "uint256"}]},
{"type": "function", "name": "relayERC20", "inputs": [{"type": "address"}, {"type": "address"}, {"type": "address"}, {"type": "uint256"}]},
{"type": "event", "name": "SentMessage", "inputs": [
  {"type": "uint256", "indexed": true}, {"type": "address", "indexed": true}, {"type": "uint256", "indexed": true}, {"type": "address"}, {"type": "bytes"}]}]`)

// sent is a hop with a parcel.
type sent struct {
	*Hop
	*Parcel
	from    uint8
	payload common.Hash // hash of its SentMessage log
}

// parcels lists the hops that bring one.
func (p *Plan) parcels() (out []sent, _ error) {
	sources, err := p.Sources()
	if err != nil {
		return nil, err
	}
	for i := range p.Tape {
		h := &p.Tape[i]
		if h.Kind == Return {
			continue
		}
		q, err := p.Router.DecodeRequest(h.Request)
		if err != nil {
			return nil, err
		}
		if q.Parcel == nil {
			continue
		}
		payload, err := q.sentMessage(p.Router, p.Places[sources[i]].Chain, p.Places[h.To].Chain)
		if err != nil {
			return nil, fmt.Errorf("encoding the message of hop %d: %w", i, err)
		}
		out = append(out, sent{h, q.Parcel, sources[i], payload})
	}
	return out, nil
}

// sentMessage returns the hash of the log that sends the request's parcel.
func (q *Request) sentMessage(router Router, from, to uint64) (common.Hash, error) {
	recipient := q.Target
	if router == Second {
		recipient = router.Address()
	} else if !q.Parcel.Alone {
		recipient = router.ProxyOf(from, q.Sender)
	}
	bridge, method, args := predeploys.SuperchainETHBridgeAddr, "relayETH", []any{router.Address(), recipient, q.Parcel.Amount}
	if token := q.Parcel.Token; token != (common.Address{}) {
		bridge, method, args = tokenBridge, "relayERC20", append([]any{token}, args...)
	}
	call, err := bridgeABI.Pack(method, args...)
	if err != nil {
		return common.Hash{}, err
	}
	event := bridgeABI.Events["SentMessage"]
	data, err := event.Inputs.NonIndexed().Pack(bridge, call)
	return crypto.Keccak256Hash(event.ID[:], common.BigToHash(wide(to)).Bytes(), common.LeftPadBytes(bridge[:], 32), q.Parcel.Nonce[:], data), err
}

// parcelsTo declares the messages that a place relays. That of a failing call is never sent, and its relay is reverted.
func (p *Plan) parcelsTo(place int) (out []messages.Access, _ error) {
	all, err := p.parcels()
	for _, s := range all {
		if int(s.To) == place {
			out = append(out, p.declare(s))
		}
	}
	return out, err
}

func (p *Plan) declare(s sent) messages.Access {
	at := p.Places[s.from]
	at.LogIndex = s.LogIndex
	return p.message(predeploys.L2toL2CrossDomainMessengerAddr, at, s.payload)
}

// locate sets the hop's log index from the logs of its source's carrier, and says whether the message is among them.
func (s sent) locate(logs []*types.Log) bool {
	i := slices.IndexFunc(logs, func(l *types.Log) bool {
		return l.Address == predeploys.L2toL2CrossDomainMessengerAddr && crypto.Keccak256Hash(messages.LogToMessagePayload(l)) == s.payload
	})
	if i >= 0 {
		s.LogIndex = uint32(logs[i].Index)
	}
	return i >= 0
}
