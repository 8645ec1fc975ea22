package system

import (
	"context"
	"math/big"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/arrivals"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// audited: what the operators' ledgers say of everything before is proven from the set's
// genesis on, and in the stated order, while they go on.
func audited(s *scenario) {
	s.allHaveLed()
	arrived := filepath.Join(s.t.TempDir(), "arrivals.jsonl")
	file, err := arrivals.Record(arrived, 1<<20)
	require.NoError(s.t, err)
	var sent []common.Hash
	for i, tip := range []int64{3e6, 9e6, 1e6, 7e6, 5e6} {
		from := s.user(uint64(i))
		tx := s.signNext(from, devnet.Tx{Chain: chainA, To: from.Address, Tip: big.NewInt(tip)})
		require.NoError(s.t, s.engine(chainA).SendTransaction(s.ctx, tx))
		require.NoError(s.t, file.Note(arrivals.Arrival{Time: time.Now().UTC(), Chain: chainA, Hash: tx.Hash()}))
		sent = append(sent, tx.Hash())
	}
	require.NoError(s.t, file.Close())
	for _, hash := range sent {
		s.until("a transaction to be included", func(context.Context) (bool, error) { return s.included(chainA, hash), nil })
	}
	last := s.bridges(s.user(5), chainA, chainB)[0].Timestamp
	for i, o := range s.Operators() {
		var r audit.Report
		s.until("its ledger to have come so far", func(context.Context) (bool, error) {
			r = audit.Report{}
			code := s.cliJSON(&r, "", "audit", "--data-dir", o.SequencerDir(), "--operators", o.OperatorsFile(), "--arrivals", arrived)
			require.Equal(s.t, commands.ExitOK, code, "operator %d: %+v", i, r.Violations)
			return uint64(r.To) >= last, nil
		})
		require.Empty(s.t, r.Unproven, "operator %d", i)
		require.Equal(s.t, "priority", r.Order)
		require.NotZero(s.t, r.Transactions)
		led, fills := 0, uint64(0)
		for _, l := range r.Leaders {
			if l.Subblocks > 0 {
				led++
			}
			fills += l.Fills
			require.Zero(s.t, l.OutOfOrder, "operator %d: leader %s", i, l.Name)
			require.NotEmpty(s.t, l.Name)
		}
		require.Equal(s.t, len(s.Operators()), led)
		require.NotZero(s.t, fills)
	}
}

// allHaveLed waits until each operator has led a subblock.
func (s *scenario) allHaveLed() {
	s.until("all to have led", func(ctx context.Context) (bool, error) {
		set, err := s.sequencer().Operators(ctx)
		return err == nil && !slices.ContainsFunc(set.Operators, func(o rpc.OperatorInfo) bool { return o.Led == 0 }), err
	})
}
