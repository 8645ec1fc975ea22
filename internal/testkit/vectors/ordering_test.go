package vectors

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// approving is the vector of an amendment.
func approving(t *testing.T, name, breaks string, change func(*protocol.Params)) Vector {
	id := genesis().ID()
	c := must(operators.SignChange(id, amendment(), keyOf("alice")))
	change(&c.Change.Amendment.Params)
	v := Vector{Type: "SignedChange", Name: name, Given: Values{"set": id[:]}, Breaks: breaks}
	if breaks == "" {
		c = must(operators.SignChange(id, c.Change, keyOf("alice")))
		v.Value, v.Derived = Fields(c), Values{"id": c.ID().Bytes(), "signer": must(c.Signer(id)).Bytes()}
	}
	v.Encoding = c.Encode()
	_, err := operators.DecodeSignedChange(v.Encoding)
	require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
	return v
}

func TestSpecFees(t *testing.T) {
	var made []Vector
	approval := func(name, breaks string, version uint64, tips string, slot, sender uint64) {
		made = append(made, approving(t, name, breaks, func(p *protocol.Params) { p.Version, p.MinTips, p.SlotGas, p.SenderGas = version, tips, slot, sender }))
	}
	approval("the default fees", "", protocol.V4, "", 0, 0)
	approval("tips and budgets", "", protocol.V4, "10:2,902:18446744073709551615", 1, 3_000_000)
	approval("the slot's default spelled out", "P", protocol.V4, "", 10_000_000, 0)
	approval("the sender's default spelled out", "P", protocol.V4, "", 0, 2_000_000)
	for _, tips := range []string{"901", "901:1", "0:5", "901:05", "902:5,901:5", "901:5,901:5", "901:5,", "901:18446744073709551616"} {
		approval("the tips "+tips, "P", protocol.V4, tips, 0, 0)
	}
	approval("a tip in version 3", "P", protocol.V3, "901:5", 0, 0)
	approval("a budget in version 3", "P", protocol.V3, "", 0, 5)
	Require(t, "fees4.json", made)
}

func TestSpecOrdering(t *testing.T) {
	var made []Vector
	approval := func(name, breaks string, version uint64, order, bundleOrder string, share uint64) {
		made = append(made, approving(t, name, breaks, func(p *protocol.Params) {
			p.Version, p.Order, p.BundleOrder, p.BundleShare = version, order, bundleOrder, share
		}))
	}
	approval("the default ordering", "", protocol.V3, "", "", 0)
	approval("fcfs, auctions and the whole block", "", protocol.V3, "fcfs", "auction", 100)
	approval("the least share", "", protocol.V3, "", "", 1)
	approval("priority spelled out", "P", protocol.V3, "priority", "", 0)
	approval("arrival spelled out", "P", protocol.V3, "", "arrival", 0)
	approval("half spelled out", "P", protocol.V3, "", "", 50)
	approval("an unknown order", "P", protocol.V3, "lifo", "", 0)
	approval("an unknown order of bundles", "P", protocol.V3, "", "fcfs", 0)
	approval("a share of 101", "P", protocol.V3, "", "", 101)
	approval("fcfs in version 2", "P", protocol.V2, "fcfs", "", 0)
	approval("auctions in version 2", "P", protocol.V2, "", "auction", 0)
	approval("a share in version 2", "P", protocol.V2, "", "", 30)
	Require(t, "ordering3.json", made)
}
