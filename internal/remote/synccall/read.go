package synccall

import (
	"math/big"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Carried is what a carrier in a block says.
type Carried struct {
	Method string // open, close, start or join
	Plan   *Plan  // nil for close
	// Intent has the user, chains and calls of a start. It is nil if that has called another entry than ours.
	Intent *intent.Intent
}

// ReadCarrier returns the zero value for a transaction that is no carrier. Anybody can send one that fails.
func ReadCarrier(tx *types.Transaction) Carried {
	method, err := routerABI.MethodById(tx.Data())
	if err != nil || tx.To() == nil {
		return Carried{}
	}
	router, ok := RouterAt(*tx.To())
	if !ok {
		return Carried{}
	}
	c := Carried{Method: method.RawName}
	if c.Method == "close" {
		return c
	}
	if c.Plan, err = PlanOf(tx.Data()); err != nil {
		return Carried{}
	}
	c.Plan.Router = router
	if c.Method == "start" {
		c.Intent = readIntent(method, tx.Data()[4:], c.Plan)
	}
	return c
}

func readIntent(method *abi.Method, data []byte, p *Plan) *intent.Intent {
	args, err := method.Inputs.Unpack(data)
	if err != nil {
		return nil
	}
	in, signed := new(intent.Intent), args[1]
	if method.Name == secondStart {
		if args[1] != intent.Entry {
			return nil
		}
		if args, err = routerABI.Methods["start"].Inputs[1:2].Unpack(args[2].([]byte)); err != nil {
			return nil
		}
		in.Version, signed = 2, args[0]
	}
	var v struct { // in the ABI's order, by which it is filled
		User   common.Address
		Chains []*big.Int
		Calls  []struct {
			Chain *big.Int
			To    common.Address
			Value *big.Int
			Data  []byte
		}
		Gas, Fee        *big.Int
		Payer           common.Address
		Nonce, Deadline *big.Int
	}
	abi.ConvertType(signed, &v)
	in.User = v.User
	for _, at := range p.Places {
		in.Chains = append(in.Chains, at.Chain)
	}
	for _, c := range v.Calls {
		in.Calls = append(in.Calls, intent.Call{ChainID: c.Chain.Uint64(), To: c.To, Value: c.Value, Data: c.Data})
	}
	return in
}
