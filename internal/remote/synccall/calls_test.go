package synccall_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// examples have one of each kind of hop.
var examples = map[string][]step{
	"one chain":        {call(a, write)},
	"call":             {call(a, call(b, look, write), write)},
	"read":             {call(a, read(b, look), call(b, write), read(b, look), write)},
	"nested read":      {call(a, read(b, read(c, read(d, look))), write)},
	"callback":         {call(a, write, call(b, read(a, look), call(a, look, write), write), look, write)},
	"proved revert":    {call(a, call(b, write, look, read(c, look), revert).catching(proved), read(b, look, revert).catching(bare), write)},
	"ether":            {call(a, pay(b, ether, 5, look, write, transfer(a, ether, 7)), look, write)},
	"token":            {call(a, pay(b, token, 5, look, write, transfer(a, token, 7)), look, write)},
	"value and revert": {call(a, pay(b, token, 5, look, revert).catching(proved), pay(b, ether, 5, look, revert).catching(proved), look, write)},
	"list":             {call(b, look, write), pay(c, ether, 9, look, call(a, write)), pay(a, ether, 3, look, write)},
}

func TestExamples(t *testing.T) {
	for name, steps := range examples {
		t.Run(name, func(t *testing.T) {
			by(t, allWays, func(t *testing.T, w *world) {
				steps := w.way.possible(steps)
				results, failed := w.lead(w.intend(steps...))
				require.Nil(t, failed, "%+v", failed)
				w.requireAsOnOneChain(steps, results)
			})
		})
	}
}

// requireAsOnOneChain takes steps on the chain that has all actors, and compares.
func (w *world) requireAsOnOneChain(steps []step, results [][]byte) {
	w.t.Helper()
	data := toActor("each", pack(onOneChain(steps)...))
	want := w.probe(someone.Addr, single, user.Addr, data)
	w.does(someone, single, user.Addr, 0, data)
	require.Equal(w.t, must(actorContract().ABI.Unpack("each", want.ReturnData))[0], results)
	for _, x := range actors {
		require.Equal(w.t, w.holdings(actor{single, x.Address}), w.holdings(x), "%v", x)
	}
}

func (w *world) holdings(x actor) string {
	return fmt.Sprintf("state %x, %d wei, %d tokens", w.state(x), w.balance(x, ether), w.balance(x, token))
}

// outline has the actors in a trace, and where calls arrive on a chain.
func outline(frames []client.Frame) string {
	var out []string
	for _, f := range frames {
		if f.To == intent.Router && f.Error == "" || f.To == token {
			continue
		}
		text := strings.TrimLeft(f.To.Hex()[2:], "0")
		if f.ChainID != nil {
			text += fmt.Sprintf("@%d", *f.ChainID)
		}
		if f.Error != "" {
			text += "!"
		}
		if inner := outline(f.Calls); inner != "" {
			text += "(" + inner + ")"
		}
		out = append(out, strings.ToLower(text))
	}
	return strings.Join(out, " ")
}

func TestEstimate(t *testing.T) {
	for name, tc := range map[string]struct {
		steps         []step
		trace, reason string
	}{
		"callback":      {steps: examples["callback"], trace: "ac9010@901(ac9020@902(ac9010@901 ac9010@901))"},
		"nested read":   {steps: examples["nested read"], trace: "ac9010@901(ac9020@902(ac9030@903(ac9040@904)))"},
		"proved revert": {steps: examples["proved revert"], trace: "ac9010@901(ac9020@902!(ac9030@903) ac9020@902!)"},
		"token":         {steps: examples["token"], trace: "ac9010@901(ac9020@902)"},
		"list":          {steps: examples["list"], trace: "ac9020@902 ac9030@903(ac9010@901) ac9010@901"},
		"repeated read": {steps: []step{call(a, read(b, look), read(b, look))}, trace: "ac9010@901(ac9020@902 ac9020@902)"},
		"revert":        {steps: []step{call(a, call(b, look, revert))}, trace: "ac9010@901!(ac9020@902!)", reason: "reverted"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			in, before := unsigned(tc.steps...), w.results()
			res, err := w.attempt().Estimate(engine.Traced(w.ctx), in)
			require.NoError(t, err)
			require.Equal(t, before, w.results())
			traces := map[uint64]*client.Frame{}
			for _, it := range res.Items {
				traces[uint64(it.Chain)] = new(client.Frame)
				require.NoError(t, json.Unmarshal(it.Trace, traces[uint64(it.Chain)]))
			}
			require.Equal(t, tc.trace, outline(synccall.Merge(in, must(synccall.DecodePlan(res.Estimate.Plan)), traces)))
			if tc.reason != "" {
				require.Contains(t, res.Failed.Reason, tc.reason)
				return
			}
			require.Nil(t, res.Failed)
			require.Positive(t, res.Estimate.Cost.Sign())
			results, _ := w.lead(signed(in))
			require.Equal(t, results, must(synccall.Results(res.Items[0].ReturnData)))
		})
	}
}
