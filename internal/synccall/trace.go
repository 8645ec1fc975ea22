package synccall

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// maxFrames bounds a merged trace, in which a read that is repeated appears each time.
const maxFrames = 2048

func selector(signature string) []byte { return crypto.Keccak256([]byte(signature))[:4] }

var (
	forward       = selector("SyncProxy.forward")
	tryCall       = selector("tryCall(uint256,address,bytes)")
	callWithValue = selector("callWithValue(uint256,address,address,uint256,bytes)")
)

// account is an address on a chain.
type account struct {
	chain   uint64
	address common.Address
}

// served is a call that a proxy has made for the router.
type served struct {
	*client.Frame
	shown bool
}

type merger struct {
	home    account                    // of the user
	origins map[common.Address]account // of the proxies that are called
	served  map[uint64][]*served       // by chain, in order
	frames  int
}

// Merge makes one call tree for each of an intent's calls from the traces of its carriers, by chain, which may be
// incomplete. A call to a proxy becomes the call that it stands for, and has its ChainID.
func Merge(in *intent.Intent, p *Plan, carriers map[uint64]*client.Frame) (out []client.Frame) {
	m := &merger{home: account{in.Chains[0], in.User}, origins: map[common.Address]account{}, served: map[uint64][]*served{}}
	for _, h := range p.Tape {
		if q, err := DecodeRequest(h.Request); err == nil {
			chain := p.Places[h.To].Chain
			m.origins[intent.ProxyOf(chain, q.Target)] = account{chain, q.Target}
		}
	}
	for chain, f := range carriers {
		m.collect(chain, f)
	}
	for _, c := range in.Calls {
		if f, ok := m.remote(m.home, account{c.ChainID, c.To}, c.Data, nil); ok {
			out = append(out, f)
		}
	}
	return out
}

func (m *merger) collect(chain uint64, f *client.Frame) {
	// The router calls a proxy, which delegates to its code, which makes the call.
	if f.From == intent.Router && bytes.HasPrefix(f.Input, forward) && len(f.Calls) == 1 && len(f.Calls[0].Calls) == 1 {
		m.served[chain] = append(m.served[chain], &served{Frame: &f.Calls[0].Calls[0]})
	}
	for i := range f.Calls {
		m.collect(chain, &f.Calls[i])
	}
}

// remote finds the call that one account has made to another. outer is the frame that has asked for it, nil for the
// user's own calls, none of which is a repeated read.
func (m *merger) remote(from, to account, input []byte, outer *client.Frame) (client.Frame, bool) {
	proxy := intent.ProxyOf(from.chain, from.address)
	if from == (account{m.home.chain, intent.ProxyOf(m.home.chain, m.home.address)}) {
		proxy = from.address
	}
	var best *served
	for _, s := range m.served[to.chain] {
		n := min(len(s.Input), len(input)) // either may be cut short
		if s.From != proxy || s.To != to.address || !bytes.Equal(s.Input[:n], input[:n]) || outer != nil && !bytes.Contains(outer.Output, s.Output) {
			continue
		}
		if !s.shown {
			best = s
			break
		}
		if outer != nil {
			best = s
		}
	}
	if best == nil {
		return client.Frame{}, false
	}
	best.shown = true
	f := m.frame(to.chain, best.Frame)
	f.ChainID = (*hexutil.Uint64)(&to.chain)
	return f, true
}

// frame copies a frame of a chain, with remote calls in place of the router's work.
func (m *merger) frame(chain uint64, f *client.Frame) client.Frame {
	out := *f
	out.Calls = nil
	if m.frames++; m.frames > maxFrames {
		out.Omitted += hexutil.Uint64(len(f.Calls))
		return out
	}
	if to, input, ok := m.destination(f); ok {
		if called, ok := m.remote(account{chain, f.From}, to, input, f); ok {
			if f.Type == "STATICCALL" { // a proxy makes a read by CALL too, in a static frame
				called.Type = f.Type
			}
			return called
		}
		return out
	}
	if f.To != intent.Router {
		for i := range f.Calls {
			out.Calls = append(out.Calls, m.frame(chain, &f.Calls[i]))
		}
	}
	return out
}

// destination says whom a frame calls on another chain, and with what.
func (m *merger) destination(f *client.Frame) (to account, input []byte, ok bool) {
	if to, ok = m.origins[f.To]; ok {
		return to, f.Input, true
	}
	words := map[string]int{string(tryCall): 3, string(callWithValue): 5}[string(f.Input[:min(4, len(f.Input))])]
	if f.To != intent.Router || words == 0 {
		return to, nil, false
	}
	r := reader{rest: f.Input[4:]}
	to = account{r.number(32), common.BytesToAddress(r.take(32))}
	r.take(32 * (words - 2))
	size := r.number(32)
	return to, r.rest[:min(size, uint64(len(r.rest)))], !r.short
}
