package synccall

import (
	"bytes"
	"cmp"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// maxFrames bounds a merged trace, in which a read that is repeated appears each time.
const maxFrames = 2048

func selector(signature string) []byte { return crypto.Keccak256([]byte(signature))[:4] }

var forward = selector("SyncProxy.forward")

// remoteCalls has how many arguments the routers' functions have that call another chain. The last is the calldata.
var remoteCalls = map[string]int{
	string(selector("tryCall(uint256,address,bytes)")):                       3,
	string(selector("tryCall(uint256,address,uint32,bytes)")):                4,
	string(selector("callWithValue(uint256,address,address,uint256,bytes)")): 5,
}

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
	router  Router
	home    account                    // of the user
	origins map[common.Address]account // of the proxies that are called
	served  map[uint64][]*served       // by chain, in order
	frames  int
	aborted bool // the plan ends within a call
}

// Merge makes one call tree for each of an intent's calls from the traces of its carriers, by chain, which may be
// incomplete. A call to a proxy becomes the call that it stands for, and has its ChainID.
func Merge(in *intent.Intent, p *Plan, carriers map[uint64]*client.Frame) (out []client.Frame) {
	m := newMerger(RouterOf(in), p, carriers)
	m.home = (account{in.Chains[0], in.User})
	if m.router == Second {
		return m.ofAccount(carriers[m.home.chain])
	}
	for _, c := range in.Calls {
		if f, ok := m.remote(m.home, account{c.ChainID, c.To}, c.Data, nil); ok {
			out = append(out, f)
		}
	}
	return out
}

// MergeCall is Merge for a bracket, whose transaction has the home chain's trace. Without that it returns nil.
func MergeCall(p *Plan, parts map[uint64]*client.Frame) *client.Frame {
	home := p.Places[0].Chain
	if parts[home] == nil {
		return nil
	}
	f := newMerger(Second, p, parts).frame(home, parts[home])
	return &f
}

func newMerger(router Router, p *Plan, parts map[uint64]*client.Frame) *merger {
	m := &merger{router: router, origins: map[common.Address]account{}, served: map[uint64][]*served{}}
	open := 0
	for _, h := range p.Tape {
		switch h.Kind {
		case Call, Unanswered:
			open++
		case Return:
			open--
		}
		if q, err := router.DecodeRequest(h.Request); err == nil {
			chain := p.Places[h.To].Chain
			m.origins[router.ProxyOf(chain, q.Target)] = account{chain, q.Target}
		}
	}
	m.aborted = open > 0
	for chain, f := range parts {
		m.collect(chain, f)
	}
	return m
}

// ofAccount returns the calls that the user's own account makes below a frame, which may be nil.
func (m *merger) ofAccount(f *client.Frame) (out []client.Frame) {
	if f == nil || f.Type == "STATICCALL" { // as of a signature
		return nil
	}
	if f.From == m.home.address && f.Type == "CALL" {
		call := m.frame(m.home.chain, f)
		call.ChainID = cmp.Or(call.ChainID, (*hexutil.Uint64)(&m.home.chain))
		return []client.Frame{call}
	}
	for i := range f.Calls {
		out = append(out, m.ofAccount(&f.Calls[i])...)
	}
	return out
}

func (m *merger) collect(chain uint64, f *client.Frame) {
	// The router calls a proxy, which delegates to its code, which makes the call.
	routerForwards := f.From == m.router.Address() && bytes.HasPrefix(f.Input, forward)
	if routerForwards && len(f.Calls) == 1 && len(f.Calls[0].Calls) == 1 {
		m.served[chain] = append(m.served[chain], &served{Frame: &f.Calls[0].Calls[0]})
	}
	for i := range f.Calls {
		m.collect(chain, &f.Calls[i])
	}
}

// remote finds the call that one account has made to another. outer is the frame that has asked for it, nil for the
// user's own calls, none of which is a repeated read.
func (m *merger) remote(from, to account, input []byte, outer *client.Frame) (client.Frame, bool) {
	proxy := m.router.ProxyOf(from.chain, from.address)
	if from == (account{m.home.chain, m.router.ProxyOf(m.home.chain, m.home.address)}) {
		proxy = from.address
	}
	var best *served
	for _, s := range m.served[to.chain] {
		n := min(len(s.Input), len(input)) // either may be cut short
		sameCall := s.From == proxy && s.To == to.address && bytes.Equal(s.Input[:n], input[:n])
		answered := outer == nil || bytes.Contains(outer.Output, s.Output)
		unanswered := m.aborted && s.Error != "" && !s.shown // its caller has never got the result
		if !sameCall || !answered && !unanswered {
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
	if f.To == m.router.Address() {
		out.Logs = nil
	}
	m.frames++
	if m.frames > maxFrames {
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
	if f.To != m.router.Address() {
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
	words := remoteCalls[string(f.Input[:min(4, len(f.Input))])]
	if f.To != m.router.Address() || words == 0 {
		return to, nil, false
	}
	r := reader{rest: f.Input[4:]}
	to = account{r.number(32), common.BytesToAddress(r.take(32))}
	r.take(32 * (words - 2))
	size := r.number(32)
	return to, r.rest[:min(size, uint64(len(r.rest)))], !r.short
}
