package engine_test

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// around is a batch of the first account, whose second transaction is given. The engine has to recover the last one's sender.
func (r *rig) around(second []byte) atonce.Batch {
	from := r.chain.Accounts[0].Addr
	return atonce.Batch{
		Txs: []atonce.Tx{
			{Raw: r.chain.Call(0, 0, counter, nil, 200_000), From: from}, {Raw: second, From: from}, {Raw: r.chain.Call(0, 2, counter, nil, 200_000)},
		},
		Watch: want, Read: []common.Address{from},
	}
}

func TestIncludeAll(t *testing.T) {
	t.Parallel()
	for _, f := range fronts {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, probeChain(), f.new)
			s, ctx, from := r.open(), engine.Traced(ctxFor(t)), r.chain.Accounts[0].Addr
			call := func(nonce uint64, to common.Address) []byte { return r.chain.Call(0, nonce, to, nil, 200_000) }
			empty := r.result(s)
			for name, second := range map[string][]byte{
				"calls the address":                    call(1, indirect),
				"calls it in a frame that is reverted": call(1, asksInside(callTypes[0])),
				"fails":                                call(1, enginetest.Fail),
				"is refused":                           call(5, counter),
				"is malformed":                         {1},
			} {
				ran, err := atonce.IncludeAll(ctx, s, r.around(second))
				require.NoError(t, err)
				require.Len(t, ran.Results, 1, "the second %s", name)
				require.NoError(t, s.Rollback(ctx, engine.Savepoint(ran.Before)))
				require.Equal(t, empty, r.result(s))
				require.Zero(t, r.account(s, from).Nonce)
			}

			ran, err := atonce.IncludeAll(ctx, s, r.around(call(1, counter)))
			require.NoError(t, err)
			require.Len(t, ran.Results, 3)
			after, whole := r.account(s, from), r.result(s)
			require.EqualValues(t, 3, after.Nonce)
			require.Equal(t, after.Balance.String(), ran.Balances[3][0].String())
			require.NoError(t, s.Rollback(ctx, engine.Savepoint(ran.Before)))
			for i, batched := range ran.Results {
				require.Equal(t, r.account(s, from).Balance.String(), ran.Balances[i][0].String())
				alone, err := s.Include(ctxFor(t), batched.Raw)
				require.NoError(t, err)
				require.JSONEq(t, asJSON(t, alone), asJSON(t, batched))
			}
			require.Equal(t, whole, r.result(s))

			s = r.open()
			_, err = atonce.IncludeAll(ctx, s, r.around(call(1, counter)))
			require.NoError(t, err)
			r.seal(s)
		})
	}
}

func TestIncludeAllIsOneRoundTrip(t *testing.T) {
	t.Parallel()
	r := newRig(t, probeChain(), fronts[0].new)
	var requests atomic.Int32
	url := between(t, r.node.AuthHTTPEndpoint(), func(body []byte) []byte { requests.Add(1); return body })
	s := r.openOn(r.dial(url), r.head())
	requests.Store(0)
	_, err := atonce.IncludeAll(ctxFor(t), s, r.around(r.chain.Transfer(0, 1, to(1))))
	require.NoError(t, err)
	require.EqualValues(t, 3, r.account(s, r.chain.Accounts[0].Addr).Nonce)
	require.EqualValues(t, 1, requests.Load())
}

func TestIncludeAllAtAnOlderEngine(t *testing.T) {
	t.Parallel()
	r := newRig(t, probeChain(), fronts[0].new)
	url := between(t, r.node.AuthHTTPEndpoint(), func(body []byte) []byte { return bytes.ReplaceAll(body, []byte("sessionIncludeAll"), []byte("none")) })
	s := r.openOn(r.dial(url), r.head())
	before := r.result(s)
	_, err := atonce.IncludeAll(ctxFor(t), s, r.around(r.chain.Transfer(0, 1, to(1))))
	require.ErrorIs(t, err, errors.ErrUnsupported)
	require.Equal(t, before, r.result(s), "the session goes on")
}
