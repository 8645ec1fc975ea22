package synccall_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"
)

// heavy is a read in which toils uses about so many million gas.
func heavy(app common.Address, millions float64) object {
	words := 256 * (math.Sqrt(9+millions*1e6/128) - 3)
	return object{"to": app, "data": common.BigToHash(wide(32 * uint64(words)))}
}

var allClients = []clientKind{ownEngine, otherClient, oldRelease}

func (n *node) clientsBecome(kind clientKind) {
	for _, r := range n.rollups {
		r.wires.become(kind)
	}
}

func TestHeavyRead(t *testing.T) {
	for _, kind := range allClients {
		t.Run(string(kind), func(t *testing.T) {
			n := newNode(t, 0)
			n.clientsBecome(kind)
			n.block()
			for _, block := range []any{"latest", "0x1"} {
				for _, app := range []common.Address{sweeps, sweepsLater, toilsFirst} {
					call := heavy(app, 25)
					for gas, fits := range map[any]bool{nil: true, "0x2faf080": true, "0x5f5e100": true, "0x1000000": false} {
						call["gas"] = gas
						got := n.answers(call, block)
						require.Equal(t, got[0], got[1], "%v at %v", call, block)
						if fits {
							require.Contains(t, got[1], common.Hash{31: 1}.Hex())
						}
					}
				}
				got := n.answers(heavy(sweepsLater, 60), block)
				require.Equal(t, got[0], got[1], "the client has no more gas either")
				for _, millions := range []float64{10, 20} { // its carrier has room for the first
					err := n.gateway.Client().Call(nil, "eth_call", heavy(sweepsThere, millions), block)
					require.ErrorContains(t, err, "have 4500000 gas on chain 902")
				}
				got = n.answers(object{"to": catches}, block)
				require.Equal(t, got[0], got[1], "no gas is enough for an invalid opcode")
			}
		})
	}
}

func TestReadThatOnlyTheClientHasGasFor(t *testing.T) {
	n := newNode(t, 0)
	n.rollups[chainA].wires.generous.Store(true)
	call := heavy(sweepsLater, 60)
	require.ErrorContains(t, n.gateway.Client().Call(nil, "eth_call", call, "latest"), "gas limit of such calls, which is 50000000")
	call["gas"] = hexutil.Uint64(50e6)
	require.NoError(t, n.gateway.Client().Call(nil, "eth_call", call, "latest"))
	require.NoError(t, n.gateway.Client().Call(nil, "eth_call", heavy(sweepsLater, 20), "latest"))
}

// heavyReads is a round of TestGatewayIsLikeOneChain. An error that names a limit may stand for an answer.
func (o *twins) heavyReads() {
	for range 4 {
		app, millions := []common.Address{sweeps, sweepsLater, sweepsThere, toilsFirst}[o.rng.Intn(4)], 45*o.rng.Float64()
		call := heavy(app, millions)
		call["gas"] = []any{nil, nil, hexutil.Uint64(50e6), hexutil.Uint64(100e6)}[o.rng.Intn(4)]
		r := request{"eth_call", call, []any{"latest", "pending", o.headNumber()}[o.rng.Intn(3)]}
		got, err := o.ask(chainA, r)
		beyondLimit := app == sweepsThere && millions > 4 || app != sweepsLater && millions > 29
		if err != nil && beyondLimit {
			require.Regexp(o.t, `(4500000|30000000) gas`, fmt.Sprint(err))
			continue
		}
		want, _ := o.ask(single, r)
		require.Equal(o.t, want, got, "%v: %v", r, err)
	}
}
