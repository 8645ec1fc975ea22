package synccall

import (
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Router names one of the contracts that execute plans. Only the second takes brackets.
type Router uint8

// The routers.
const (
	First Router = iota
	Second
)

// RouterAt returns the router with an address.
func RouterAt(address common.Address) (Router, bool) {
	if address == intent.RouterV2 {
		return Second, true
	}
	return First, address == intent.Router
}

// RouterOf returns the router that executes an intent.
func RouterOf(in *intent.Intent) Router {
	if in.Version == 0 {
		return First
	}
	return Second
}

// Address is the same on every chain.
func (rt Router) Address() common.Address {
	if rt == First {
		return intent.Router
	}
	return intent.RouterV2
}

// ProxyOf returns the address that stands for an account of a chain.
func (rt Router) ProxyOf(chain uint64, account common.Address) common.Address {
	if rt == First {
		return intent.ProxyOf(chain, account)
	}
	return intent.ProxyOfV2(chain, account)
}

// Request is what a hop asks of its destination.
type Request struct {
	Sender, Target common.Address
	MinGas         uint32 // that the target gets, at the second router
	Data           []byte
	Parcel         *Parcel // nil if it brings none
}

// Parcel is ether or tokens that a message of the standard bridges brings.
type Parcel struct {
	Token  common.Address // zero: ether
	Amount *big.Int
	Nonce  common.Hash // of the message
	// Alone says that the target gets it, and is not called. Otherwise the sender's proxy gets it, and calls.
	Alone bool
}

// DecodeRequest reads a hop's request.
func (rt Router) DecodeRequest(data []byte) (*Request, error) {
	r, mode := reader{rest: data}, uint64(0)
	if rt == First {
		mode = r.number(1)
	}
	q := &Request{Sender: common.BytesToAddress(r.take(20)), Target: common.BytesToAddress(r.take(20))}
	if rt == Second {
		q.MinGas, mode = uint32(r.number(4)), min(r.number(1), 1)
	}
	if mode != 0 {
		q.Parcel = &Parcel{Alone: mode != 1}
		if rt == First {
			q.Parcel.Token = common.BytesToAddress(r.take(20))
		}
		q.Parcel.Amount, q.Parcel.Nonce = new(big.Int).SetBytes(r.take(32)), common.BytesToHash(r.take(32))
	}
	if r.short {
		return nil, fmt.Errorf("%w request: it ends too early", ErrMalformed)
	}
	q.Data = r.rest
	return q, nil
}
