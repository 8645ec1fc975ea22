package vectors

import (
	"slices"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func atVersion2(sub *sequence.Subblock) *sequence.Subblock {
	sub.Version = protocol.V2
	for _, w := range slices.Collect(sequence.Works(sub.Steps)) {
		sequence.SetKind(w.Steps, w.Kind, protocol.V2)
	}
	return sub
}

func amendment() operators.Change {
	p := must(version2().With("subblocks-per-slot=5", "refunds=backrun-rebate", "bundles.encrypted=true"))
	return operators.Change{Kind: operators.Amend, Nonce: 7, Expiry: slot + 3600, Amendment: operators.Amendment{Revision: 1, Params: p}}
}

func ratification() *operators.Ratification {
	r := &operators.Ratification{Change: amendment()}
	for _, o := range operators.NewSet(genesis()).Operators() {
		r.Signatures = append(r.Signatures, must(operators.SignChange(genesis().ID(), r.Change, keyOf(o.Name))).Signature)
	}
	return r
}

func TestSpecVersion2(t *testing.T) {
	Require(t, "version2.json", slices.Concat(amendmentVectors(t), roundVectors(t), frameVectors(t), syncChainsVectors(t)))
}

func amendmentVectors(t *testing.T) (made []Vector) {
	g := genesis()
	g.Params = version2()
	set := operators.NewSet(g)
	made = append(made, Vector{
		Type: "Genesis", Name: "with parameters", Derived: Values{"id": g.ID().Bytes(), "root": set.Root().Bytes()},
		Encoding: list(g.Set, uint64(g.Time.UnixNano()), set.Operators(), set.Chains(), g.Params),
	})
	set = operators.NewSet(genesis())
	approval := func(name, breaks string, spoil func(*operators.Change)) {
		c := must(operators.SignChange(set.ID(), amendment(), keyOf("alice")))
		spoil(&c.Change)
		v := Vector{Type: "SignedChange", Name: name, Encoding: c.Encode(), Given: Values{"set": set.ID().Bytes()}, Breaks: breaks}
		_, err := operators.DecodeSignedChange(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(c)
			v.Derived = Values{"id": c.ID().Bytes(), "signer": must(c.Signer(set.ID())).Bytes()}
		}
		made = append(made, v)
	}
	approval("amend", "", func(*operators.Change) {})
	approval("amend with a chain", "C", func(c *operators.Change) { c.Chain = 901 })
	approval("revision 0", "C", func(c *operators.Change) { c.Amendment.Revision = 0 })
	approval("join with parameters", "C", func(c *operators.Change) { c.Kind, c.Chain = operators.JoinChain, 903 })
	approval("21 subblocks", "P", func(c *operators.Change) { c.Amendment.Params.Subblocks = 21 })
	approval("a slot smaller than a subblock", "P", func(c *operators.Change) { c.Amendment.Params.SlotBytes = c.Amendment.Params.SubblockBytes - 1 })

	before := set.Encode()
	require.NoError(t, set.Ratify(ratification(), slot))
	set.Boundary(slot)
	return append(made, Vector{
		Type: "Set", Name: "after a ratification", Encoding: set.Encode(), Derived: Values{"root": set.Root().Bytes()},
		Given: Values{"before": before, "ratification": list(ratification().Change, ratification().Signatures)},
	})
}

func roundVectors(t *testing.T) (made []Vector) {
	id := genesis().ID()
	inRound := func(round uint64, sub *sequence.Subblock) *operators.SignedSubblock {
		return must(operators.SignRound(id, 9, round, sub, keyOf("alice")))
	}
	subblock := func(name, breaks string, s *operators.SignedSubblock, r *operators.Ratification) {
		s.Ratification = r
		v := Vector{Type: "SignedSubblock", Name: name, Encoding: s.Encode(), Given: Values{"set": id[:]}, Breaks: breaks}
		read, err := operators.DecodeSignedSubblock(v.Encoding, operators.DefaultLimits)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(read)
			v.Derived = Values{"hash": read.Hash().Bytes(), "view": read.View().Bytes(), "digest": read.Digest(id).Bytes(), "signer": must(read.Leader(id)).Bytes()}
		}
		made = append(made, v)
	}
	stating := func(version uint64, kind sequence.StepKind) *sequence.Subblock {
		sub := atVersion2(opening())
		sub.Version = version
		sub.Steps = []sequence.Step{{Chain: 901, Transactions: [][]byte{{1}}, Kind: kind}}
		return sub
	}
	subblock("round 0", "", inRound(0, atVersion2(opening())), nil)
	subblock("round 3", "", inRound(3, atVersion2(sealing())), nil)
	subblock("the last of version 1", "", inRound(0, sealing()), ratification())
	subblock("a round in version 1", "H", inRound(3, sealing()), nil)
	subblock("ratified within a slot", "A", inRound(0, opening()), ratification())
	subblock("ratified by nobody", "A", inRound(0, sealing()), &operators.Ratification{Change: amendment()})
	subblock("version 1 stated", "S10", inRound(0, stating(protocol.V1, sequence.FillStep)), nil)
	subblock("a bundle's step without a bundle", "S11", inRound(0, stating(protocol.V2, sequence.BundleStep)), nil)

	first, second := inRound(3, atVersion2(opening())), inRound(3, atVersion2(rival()))
	e := &operators.Evidence{
		Height: 9, View: first.View(), Hashes: [2]common.Hash{first.Hash(), second.Hash()}, Signatures: [2]operators.Signature{first.Signature, second.Signature},
	}
	return append(made, Vector{
		Type: "Evidence", Name: "two subblocks in one round", Encoding: e.Encode(), Value: Fields(e),
		Given: Values{"set": id[:]}, Derived: Values{"signer": must(e.Check(id)).Bytes()},
	})
}

func frameVectors(t *testing.T) (made []Vector) {
	frames := func(name, breaks string, f protocol.Frames) {
		v := Vector{Type: "Frames", Name: name, Encoding: f.Encode(), Breaks: breaks}
		_, err := protocol.DecodeFrames(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(f)
		}
		made = append(made, v)
	}
	frames("two kinds", "", protocol.Frames{{Kind: 0, Data: []byte{0xc0}}, {Kind: 200, Data: []byte("later")}})
	frames("none", "F", protocol.Frames{})
	frames("an empty one", "F", protocol.Frames{{Kind: 1}})
	a := protocol.Announcement{Newest: protocol.V2, Program: "v1.0.0", Settings: protocol.Settings{{Name: "refunds", Value: "off"}}, InForce: version2().InForce()}
	made = append(made, Vector{Type: "Announcement", Name: "at version 2", Encoding: a.Encode(), Value: Fields(a)})
	a.Settings[0].Value = "off\n"
	_, err := protocol.DecodeAnnouncement(a.Encode())
	require.Error(t, err)
	return append(made, Vector{Type: "Announcement", Name: "with a line break", Encoding: a.Encode(), Breaks: "N"})
}

func syncChainsVectors(t *testing.T) (made []Vector) {
	id := genesis().ID()
	approval := func(name, breaks, chains string) {
		c := must(operators.SignChange(id, amendment(), keyOf("alice")))
		c.Change.Amendment.Params.SyncChains = chains
		if breaks == "" {
			c = must(operators.SignChange(id, c.Change, keyOf("alice")))
		}
		v := Vector{Type: "SignedChange", Name: name, Encoding: c.Encode(), Given: Values{"set": id[:]}, Breaks: breaks}
		_, err := operators.DecodeSignedChange(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(c)
			v.Derived = Values{"id": c.ID().Bytes(), "signer": must(c.Signer(id)).Bytes()}
		}
		made = append(made, v)
	}
	longest := "1000"
	for chain := 1001; len(longest) < 124; chain++ {
		longest += "," + strconv.Itoa(chain)
	}
	approval("chains opt in", "", "10,901,902")
	approval("the longest list of chains", "", "100,"+longest)
	approval("a list of chains that is too long", "P", longest+",2000")
	approval("chains in the order of their text", "P", "130,8453,901")
	approval("a chain opts in twice", "P", "901,901")
	approval("chain 0 opts in", "P", "0,901")
	approval("chains with a space", "P", "901, 902")
	approval("a chain with a leading zero", "P", "0901,902")
	approval("a chain of 65 bits", "P", "901,18446744073709551616")
	return made
}

func version2() protocol.Params {
	p := protocol.Default()
	p.Version = protocol.V2
	return p
}
