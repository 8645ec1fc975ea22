package registrycmd

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func allow(r *run) (*plan, error) {
	var all []common.Address
	for _, arg := range r.c.Args().Slice() {
		operator, err := parseAddress("operator", arg)
		if err != nil {
			return nil, err
		}
		all = append(all, operator)
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	p := planOf()
	for _, operator := range all {
		p.calls = append(p.calls, r.registry.SetAllowed(operator, true))
	}
	return p, nil
}

func disallow(r *run) (*plan, error) {
	a, err := r.account()
	if err != nil {
		return nil, err
	}
	p := planOf(r.registry.SetAllowed(a.Address, false))
	if a.Status == client.BondActive {
		p.final = "operator " + a.Address.Hex() + " loses its seat, and can join again only after it has withdrawn its bond"
	}
	return p, nil
}

func open(r *run) (*plan, error) {
	if err := r.connect(); err != nil {
		return nil, err
	}
	p := planOf(r.registry.OpenToAll())
	p.final = "anybody with enough ether can join, and the owner can remove nobody"
	return p, nil
}
