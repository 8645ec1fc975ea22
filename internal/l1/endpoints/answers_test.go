package endpoints

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// archive is an L1 node at block 100 that has blocks and receipts from a number on.
type archive struct {
	from  uint64
	asked atomic.Int64
}

func (*archive) ChainId() hexutil.Uint64 { return l1ID } //nolint:revive // the method's name in the RPC

func (a *archive) GetBlockByNumber(number rpc.BlockNumber, _ bool) *types.Header {
	if number == rpc.LatestBlockNumber {
		return header(100)
	}
	if a.asked.Add(1); number < rpc.BlockNumber(a.from) || number > 100 {
		return nil
	}
	return header(number.Int64())
}

func (a *archive) GetBlockReceipts(number hexutil.Uint64) []string {
	if a.asked.Add(1); uint64(number) < a.from {
		return nil
	}
	return []string{fmt.Sprint("from ", a.from)}
}

func TestNullIsNoAnswer(t *testing.T) {
	nodes := map[string]*archive{"http://pruned": {from: 90}, "http://older": {from: 10}}
	l1 := OpenL1(L1Config{
		URLs: []string{"http://pruned", "http://older"}, ChainID: big.NewInt(l1ID), Poll: time.Hour, Clock: clock.SystemClock,
		Dial: func(_ context.Context, url string) (*rpc.Client, error) {
			server := rpc.NewServer()
			t.Cleanup(server.Stop)
			return rpc.DialInProc(server), server.RegisterName("eth", nodes[url])
		},
	})
	defer l1.Close()
	for len(l1.usable()) < 2 {
		<-l1.Heads()
	}
	want := map[hexutil.Uint64][]string{95: {"from 90"}, 50: {"from 10"}, 5: nil}
	var batch []rpc.BatchElem
	for number, receipts := range want {
		got := []string{"stale"}
		require.NoError(t, l1.CallContext(t.Context(), &got, "eth_getBlockReceipts", number))
		require.Equal(t, receipts, got)
		batch = append(batch, rpc.BatchElem{Method: "eth_getBlockReceipts", Args: []any{number}, Result: new([]string)})
	}
	require.NoError(t, l1.BatchCallContext(t.Context(), batch))
	for _, call := range batch {
		require.NoError(t, call.Error)
		require.Equal(t, want[call.Args[0].(hexutil.Uint64)], *call.Result.(*[]string))
	}

	old, err := l1.Client().HeaderByNumber(t.Context(), big.NewInt(50))
	require.NoError(t, err)
	require.EqualValues(t, 50, old.Number.Int64())
	asked := nodes["http://older"].asked.Load()
	_, err = l1.Client().HeaderByNumber(t.Context(), big.NewInt(101))
	require.ErrorIs(t, err, ethereum.NotFound)
	require.Equal(t, asked, nodes["http://older"].asked.Load(), "waiting for the next block costs the others nothing")
	require.Equal(t, []State{{"pruned", ""}, {"older", ""}}, l1.States())
}

func TestLengthOfASlot(t *testing.T) {
	commitment, err := new(eth.Blob).ComputeKZGCommitment()
	require.NoError(t, err)
	for _, c := range []struct {
		spec     string
		override uint64
		refusal  string
	}{
		{spec: `"SECONDS_PER_SLOT":"12"`},
		{spec: `"SLOT_DURATION_MS":"12000"`},
		{spec: `"SLOT_DURATION_MS":"12000","SECONDS_PER_SLOT":"6"`},
		{spec: `"SECONDS_PER_SLOT":"6"`, override: 12},
		{override: 12},
		{refusal: "slot-duration-override"},
		{spec: `"SLOT_DURATION_MS":"12500"`, refusal: "expected whole seconds"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasSuffix(r.URL.Path, "/blobs/2"):
				fmt.Fprintf(w, `{"data":[%q]}`, hexutil.Encode(new(eth.Blob)[:]))
			case strings.HasSuffix(r.URL.Path, "/genesis"):
				fmt.Fprint(w, `{"data":{"genesis_time":"0"}}`)
			case strings.HasSuffix(r.URL.Path, "/spec") && c.spec != "":
				fmt.Fprintf(w, `{"data":{%s}}`, c.spec)
			default:
				http.NotFound(w, r)
			}
		}))
		b := NewBeacon(BeaconConfig{URLs: []string{s.URL}, SlotSeconds: c.override, Clock: clock.SystemClock, Log: testflags.Log(t)})
		_, err := b.Blobs().GetBlobsByHash(t.Context(), 24, []common.Hash{eth.KZGToVersionedHash(commitment)})
		if c.refusal == "" {
			require.NoError(t, err, "%+v", c)
			require.Empty(t, b.Probe(t.Context(), 0), "%+v", c)
		} else {
			require.ErrorContains(t, err, c.refusal)
		}
		s.Close()
	}
}
