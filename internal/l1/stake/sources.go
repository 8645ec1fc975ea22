package stake

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	funcPending    = w3.MustNewFunc("pending(uint256,uint256)", "bytes32[],uint256[],uint64[]")
	funcDistribute = w3.MustNewFunc("distribute(bytes32,"+certificateType+",(uint64,(address,uint64,uint64)[]))", "")
)

const sourcesPage = 1000

// Source is a payer of a second registry's operators, with what it has paid since its last distribution.
type Source struct {
	ID   common.Hash
	Pot  *big.Int
	Due  time.Time
	Held *Holding // the part of Pot that has to be forwarded first, if any
}

func largestFirst(a, b Source) int { return b.Pot.Cmp(a.Pot) }

// Sources returns those that have a pot, the largest first.
func (r *Registry) Sources(ctx context.Context) ([]Source, error) {
	var sources []Source
	for {
		var ids [][32]byte
		var pots []*big.Int
		var due []uint64
		if err := r.Distributor.read(ctx, funcPending, page(len(sources)), &ids, &pots, &due); err != nil {
			return nil, err
		}
		if len(pots) != len(ids) || len(due) != len(ids) {
			return nil, fmt.Errorf("%s lists sources without a pot or time: expected a FeeDistributorV2", r.Distributor.Address)
		}
		for i, id := range ids {
			sources = append(sources, Source{id, pots[i], time.Unix(int64(due[i]), 0), nil})
		}
		if len(ids) < sourcesPage {
			slices.SortStableFunc(sources, largestFirst)
			return sources, nil
		}
	}
}

// DistributeSource divides a source's pot.
func (r *Registry) DistributeSource(s Source, c *client.CertifiedStanding) transact.Call {
	// The first distributor's arguments are two offsets and their tails, which the source moves by a word.
	args := c.DistributeCall()[4:]
	for i := range 2 {
		offset := args[i*common.HashLength:][:common.HashLength]
		new(big.Int).Add(new(big.Int).SetBytes(offset), big.NewInt(common.HashLength)).FillBytes(offset)
	}
	return r.Distributor.call(slices.Concat(funcDistribute.Selector[:], s.ID[:], args),
		"distribute %s of source %s by the work up to height %d", input.FormatEther(s.Pot), s.ID.TerminalString(), c.Certificate.Statement.Height)
}
