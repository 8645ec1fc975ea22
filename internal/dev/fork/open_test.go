package fork

import (
	"errors"
	"io"
	mrand "math/rand/v2"
	"net/http/httptest"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// times is a chain that has only its blocks' timestamps.
type times struct {
	id    uint64
	of    []uint64
	asked int
}

func (c *times) ChainId() hexutil.Uint64 { return hexutil.Uint64(c.id) } //nolint:revive // the method's name in the RPC

func (*times) Call(_, _ any) (hexutil.Bytes, error) { return nil, errors.New("execution reverted") }

func (c *times) GetBlockByNumber(number gethrpc.BlockNumber, _ bool) map[string]any {
	c.asked++
	if number == gethrpc.LatestBlockNumber {
		number = gethrpc.BlockNumber(len(c.of) - 1)
	}
	return map[string]any{"number": number, "timestamp": hexutil.Uint64(c.of[number]), "hash": common.Hash{1}, "parentHash": common.Hash{}}
}

func (c *times) serve(t *testing.T) string {
	handler := gethrpc.NewServer()
	require.NoError(t, handler.RegisterName("eth", c))
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func TestOriginWithoutABlockIsTakenAtTheLastOfThatTime(t *testing.T) {
	const began = 1_790_000_000
	for seed := range uint64(30) {
		r := mrand.New(mrand.NewPCG(seed, 0))
		// Base has five blocks a second, Arbitrum any number, and OP Mainnet one in two seconds.
		timeOf := []func(n, before uint64) uint64{
			func(n, _ uint64) uint64 { return began + n/5 },
			func(_, before uint64) uint64 { return before + r.Uint64N(20)/19*r.Uint64N(4) },
			func(n, _ uint64) uint64 { return began + 2*n },
		}[seed%3]
		other := &times{id: 2, of: []uint64{began}}
		for n := range 1 + r.Uint64N(50_000) {
			other.of = append(other.of, timeOf(n+1, other.of[n]))
		}
		moment := began + r.Uint64N(other.of[len(other.of)-1]-began+2)
		want := len(other.of) - 1
		for other.of[want] > moment {
			want--
		}
		named := &times{id: 1, of: []uint64{moment}}
		origins, err := Open(t.Context(), []string{named.serve(t) + "@0", other.serve(t)}, Config{Warnings: io.Discard, Clock: clock.SystemClock})
		require.NoError(t, err, "seed %d", seed)
		require.EqualValues(t, want, origins[1].Block.Number, "seed %d", seed)
		require.Less(t, other.asked, 40, "seed %d", seed)
		for _, o := range origins {
			o.Close()
		}
	}
}
