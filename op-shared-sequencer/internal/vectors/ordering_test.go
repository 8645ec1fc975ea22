package vectors

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestSpecOrdering(t *testing.T) {
	var made []Vector
	id := genesis().ID()
	approval := func(name, breaks string, version uint64, order, bundleOrder string, share uint64) {
		c := must(operators.SignChange(id, amendment(), keyOf("alice")))
		p := &c.Change.Amendment.Params
		p.Version, p.Order, p.BundleOrder, p.BundleShare = version, order, bundleOrder, share
		v := Vector{Type: "SignedChange", Name: name, Given: Values{"set": id[:]}, Breaks: breaks}
		if breaks == "" {
			c = must(operators.SignChange(id, c.Change, keyOf("alice")))
			v.Value, v.Derived = Fields(c), Values{"id": c.ID().Bytes(), "signer": must(c.Signer(id)).Bytes()}
		}
		v.Encoding = c.Encode()
		_, err := operators.DecodeSignedChange(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		made = append(made, v)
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
