package sequencer

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// unsigned has a statement for each slot that an operator has stored. Heights count these slots.
type unsigned []*ledger.Record

func (u unsigned) Certified() (newest, sealed uint64, ok bool) { return uint64(len(u)), 0, true }

func (u unsigned) HandOver(uint64) (*client.Certificate, error) { return nil, ledger.ErrNotFound }

func (u unsigned) heightOf(agreement []byte) (uint64, error) {
	return uint64(1 + slices.IndexFunc(u, func(r *ledger.Record) bool { return slices.Equal(r.Agreement, agreement) })), nil
}

func (u unsigned) Certificate(height uint64) (*client.Certificate, error) {
	last := u[height-1].Subblocks[len(u[height-1].Subblocks)-1]
	c := &client.Certificate{Statement: client.Statement{Height: hexutil.Uint64(height), Slot: hexutil.Uint64(last.Slot)}}
	for i, r := range last.Results {
		c.Statement.Blocks = append(c.Statement.Blocks, client.AgreedBlock{
			ChainID: hexutil.Uint64(r.Chain), Hash: last.Seals[i].BlockHash, Transactions: hexutil.Uint64(r.Transactions), ReceiptsRoot: r.ReceiptsRoot,
		})
	}
	return c, nil
}

// requireCertified asks an operator's RPC for a bundle's receipts, by the bundle and by its first transaction on chain A.
func (w *world) requireCertified(bundle common.Hash, first []byte, receipts int) {
	w.t.Helper()
	stored := unsigned(w.records())
	api, err := rpc.NewAPI(rpc.Config{SlotSeconds: 1, Lane: w.lane, Certificates: &rpc.Certificates{
		Certifier: stored, Ledger: w.ledger.Ledger, HeightOf: stored.heightOf, Engines: map[chainID]engine.Engine{chainA: w.a().engine, chainB: w.b().engine},
	}}, w.pool, nil, nil, nil, nil)
	require.NoError(w.t, err)
	service := api.Register()[0].Service.(interface {
		Certificate(context.Context, client.CertificateArgs) (*client.Certified, error)
	})
	byTx, err := service.Certificate(bg, client.CertificateArgs{TxHash: new(enginefake.Hash(first)), ChainID: new(hexutil.Uint64(chainA))})
	require.NoError(w.t, err)
	byBundle, err := service.Certificate(bg, client.CertificateArgs{BundleHash: &bundle})
	require.NoError(w.t, err)
	require.Equal(w.t, byTx.Certificate, byBundle.Certificate)
	require.Len(w.t, byBundle.Receipts, receipts)
}

// A bundle runs again after a reorg, while one operator's chains cannot follow. That operator hears of the second execution before it
// takes the blocks of the first one back.
func TestBundleKeepsItsCertificate(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for range 8 {
			s.slot(0)
		}
		bundle, onA, _ := s.ops[0].crossing(0, s.ops[0].now()+60)
		s.slot(0)
		s.slot(0)
		late := s.ops[1]
		var leases []*chains.Lease
		for _, c := range late.seq.attendance.Chains() {
			l, ok := c.Lease(nil) // its reconciler finds it in use
			require.True(t, ok)
			leases = append(leases, l)
		}
		s.reorgL1()
		s.ops[0].run(3 * time.Second)
		first := s.propose(0)
		require.Len(t, slices.Collect(first.Bundles()), 1)
		require.True(t, first.Last())
		s.verify(first, 1)
		s.commit(first)
		for _, l := range leases {
			l.Release()
		}
		late.run(3 * time.Second)
		s.slot(0)
		for _, leader := range []int{0, 1} {
			for _, w := range s.ops {
				w.requireCertified(bundle, onA, 3)
			}
			s.slot(leader)
		}
	})
}

// A chain that catches up builds a time again, without the chain that has the bundle.
func TestCertificateOfATimeThatWasBuiltTwice(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.slot(0)
		kept := s.ops[0].b().head()
		s.ops[0].b().sendPlain(1) // which the derived block lacks
		s.slot(0)
		tx := enginefake.Tx(accounts[0], chainA, 0)
		bundle := s.ops[0].bundle(s.ops[0].now()+60, item(s.ops[0].a(), tx))
		ran := s.slot(0)[0].Slot
		for _, w := range s.ops {
			w.b().mayReplace()
			require.NoError(t, w.b().derive(kept))
		}
		s.ops[0].run(3 * time.Second)
		again := s.slot(0)[0]
		require.Equal(t, ran, again.Slot)
		require.Equal(t, sequence.Opening{}, again.Opening(chainA))
		for _, w := range s.ops {
			w.requireCertified(bundle, tx, 1)
		}
	})
}
