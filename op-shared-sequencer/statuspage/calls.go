package statuspage

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// IntentFinder is a Source that also knows what intents have done.
type IntentFinder interface {
	// Intent returns the intent that a bundle stands for, nil if it is of signed transactions.
	Intent(bundle common.Hash) *intent.Intent
	// Input returns the data of a bundle's transaction in a sealed block. It ends with ctx.
	Input(ctx context.Context, tx bundlepool.ItemResult) ([]byte, error)
}

// foundIntent is what a user has signed, and what then passed between the chains.
type foundIntent struct {
	User  common.Address `json:"user"`
	Calls []call         `json:"calls"`
	// Tree is in the order in which the calls began. It is null while the first carrier cannot be read.
	Tree []call `json:"tree"`
}

// call has users' bytes only as hex.
type call struct {
	Depth  int             `json:"depth"`
	Kind   string          `json:"kind"` // call, read or transfer
	From   string          `json:"from,omitempty"`
	Sender common.Address  `json:"sender"`
	Chain  string          `json:"chain"`
	To     common.Address  `json:"to"`
	Amount string          `json:"amount,omitempty"`
	Token  *common.Address `json:"token,omitempty"` // absent for ether
	Data   string          `json:"data"`
	Result string          `json:"result,omitempty"`
	Failed bool            `json:"failed,omitempty"`
}

// maxShown is how many bytes of data or of a result are shown: a selector and four words.
const maxShown = 4 + 4*32

func shown(data []byte) string {
	if len(data) > maxShown {
		return hexutil.Encode(data[:maxShown]) + "…"
	}
	return hexutil.Encode(data)
}

func amount(n *big.Int) string {
	if n == nil || n.Sign() == 0 {
		return ""
	}
	return n.String()
}

// intentOf returns nil unless an executed bundle stands for an intent.
func (p *Page) intentOf(ctx context.Context, hash common.Hash, st bundlepool.Status) *foundIntent {
	finder, ok := p.source.(IntentFinder)
	if !ok || len(st.Items) == 0 {
		return nil
	}
	in := finder.Intent(hash)
	if in == nil {
		return nil
	}
	f := &foundIntent{User: in.User}
	for _, c := range in.Calls {
		f.Calls = append(f.Calls, call{Kind: "call", Sender: in.User, Chain: sequence.ChainID(c.ChainID).String(), To: c.To, Amount: amount(c.Value), Data: shown(c.Data)})
	}
	carrier, err := finder.Input(ctx, st.Items[0])
	if err == nil {
		f.Tree, err = callTree(carrier)
	}
	if err != nil {
		p.cfg.Log.Debug("Calls of an intent cannot be read", "bundle", hash, "err", err)
	}
	return f
}

// callTree reads the calls between chains from a carrier's data.
func callTree(carrier []byte) ([]call, error) {
	plan, err := synccall.PlanOf(carrier)
	if err != nil {
		return nil, err
	}
	sources, err := plan.Sources() // it checks that each Return has its Call
	if err != nil {
		return nil, err
	}
	chain := func(place uint8) string { return sequence.ChainID(plan.Places[place].Chain).String() }
	tree := []call{}
	var open []int // calls that have not returned
	for i, hop := range plan.Tape {
		if hop.Kind == synccall.Return {
			tree[open[len(open)-1]].Result = shown(hop.Result)
			open = open[:len(open)-1]
			continue
		}
		q, err := synccall.First.DecodeRequest(hop.Request)
		if err != nil {
			return nil, err
		}
		c := call{
			Depth: len(open) + int(hop.Depth), Kind: "call", From: chain(sources[i]), Sender: q.Sender, Chain: chain(hop.To), To: q.Target,
			Data: shown(q.Data), Result: shown(hop.Result), Failed: hop.Kind == synccall.Fail || hop.Kind == synccall.ReadFail,
		}
		switch hop.Kind {
		case synccall.Call:
			open = append(open, len(tree))
		case synccall.Read, synccall.ReadFail:
			c.Kind = "read"
		}
		if parcel := q.Parcel; parcel != nil {
			c.Amount = amount(parcel.Amount)
			if parcel.Token != (common.Address{}) {
				c.Token = &parcel.Token
			}
			if parcel.Alone {
				c.Kind = "transfer"
			}
		}
		tree = append(tree, c)
	}
	return tree, nil
}
