package engine_test

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// A long list gives the results of the embedded engine, also at an op-geth that has no binary form for it.
func TestReplay(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 2)
	chain.Genesis.Alloc[to(9)] = types.Account{Code: program.New().Return(0, 100_000).Bytes()}
	r := newRig(t, chain, fronts[0].new)
	var good, wordy [][]byte
	for n := uint64(0); n < 12; n += 4 {
		good = append(good, chain.Call(0, n, enginetest.Log, []byte("a"), 100_000), chain.Call(0, n+1, enginetest.Fail, []byte("b"), 100_000),
			chain.Call(0, n+2, enginetest.Log, nil, 21_000), chain.Transfer(0, n+3, to(1)))
	}
	older := between(t, r.node.AuthHTTPEndpoint(), func(body []byte) []byte { return bytes.ReplaceAll(body, []byte("sessionReplay"), []byte("none")) })
	for _, e := range []engine.Engine{r.dial(r.auth), r.dial(older)} {
		for _, list := range [][][]byte{good, append(good[:9:9], good...), append(good[:9:9], []byte{1}), good[1:]} {
			near, far := r.open(), r.openOn(e, r.head())
			want, got := r.execute(near, false, list...), r.execute(far, false, list...)
			require.Equal(t, described(want), described(got))
			for i := range want {
				require.Equal(t, want[i].Halt, got[i].Halt)
			}
			first, err1 := near.Seal(ctxFor(t))
			second, err2 := far.Seal(ctxFor(t))
			require.NoError(t, errors.Join(err1, err2))
			require.Equal(t, asJSON(t, first), asJSON(t, second))
		}
	}
	for n := range uint64(800) {
		wordy = append(wordy, chain.Call(0, n, to(9), nil, 100_000))
	}
	require.Len(t, r.execute(r.openOn(r.dial(r.auth), r.head()), false, wordy...), 800, "their return data exceeds what a client reads")
}

func TestRoundTrips(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 2), fronts[0].new)
	var requests atomic.Int32
	url := between(t, r.node.AuthHTTPEndpoint(), func(body []byte) []byte { requests.Add(1); return body })
	s, sender := r.openOn(r.dial(url), r.head()), enginetest.Accounts(1)[0].Addr
	_, err := s.Include(ctxFor(t), r.chain.Transfer(0, 0, to(1)))
	require.NoError(t, err)
	requests.Store(0)
	require.EqualValues(t, 1, r.account(s, sender).Nonce)
	require.Zero(t, requests.Load(), "the answer had the sender's account")

	for _, addr := range []string{newFake(t, dialled).URL, url} { // without WebSocket, and with it
		c, err := engine.Dial(ctxFor(t), quiet(), r.chain.Rollup, addr, jwtSecret, engine.Options{Upgrade: true})
		require.NoError(t, err)
		requests.Store(0)
		require.NoError(t, c.Call(ctxFor(t), nil, "eth_chainId"))
		require.Zero(t, requests.Load())
		c.Close()
	}
}

func TestLogWithoutTopicsOrData(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	chain.Genesis.Alloc[to(9)] = types.Account{Code: program.New().Push0().Push0().Op(vm.LOG0).Bytes()}
	r, tx := newRig(t, chain, fronts[0].new), chain.Call(0, 0, to(9), nil, 100_000)
	want, got := r.execute(r.open(), false, tx), r.execute(r.openOn(r.dial(r.auth), r.head()), false, tx)
	require.Len(t, got[0].Logs, 1)
	require.Equal(t, asJSON(t, want[0].Logs), asJSON(t, got[0].Logs))
}
