package system

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	opclient "github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	opmetrics "github.com/ethereum-optimism/optimism/op-service/metrics"
	"github.com/ethereum-optimism/optimism/op-service/sources"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// damageAt changes a byte in each place of some files that has a pattern, at an offset from it.
func damageAt(t *testing.T, files string, pattern []byte, offset int) {
	t.Helper()
	found := 0
	for _, path := range must.Get(filepath.Glob(files)) {
		f := must.Get(os.OpenFile(path, os.O_RDWR, 0))
		content := must.Get(io.ReadAll(io.LimitReader(f, 1<<22)))
		for at := 0; bytes.Contains(content[at:], pattern); found++ {
			at += bytes.Index(content[at:], pattern)
			must.Get(f.WriteAt([]byte{content[at+offset] ^ 1}, int64(at+offset)))
			at += len(pattern)
		}
		require.NoError(t, f.Close())
	}
	require.NotZero(t, found, "%s lacks %x", files, pattern)
}

// prunedEndpoint is a client that has lost the receipts of a block.
type prunedEndpoint struct {
	opnodeconfig.L2EndpointSetup
	block common.Hash
}

func (e prunedEndpoint) Setup(ctx context.Context, l oplog.Logger, r *rollup.Config, m opmetrics.RPCMetricer) (opclient.RPC, *sources.EngineClientConfig, error) {
	connection, cfg, err := e.L2EndpointSetup.Setup(ctx, l, r, m)
	return prunedRPC{connection, e.block}, cfg, err
}

type prunedRPC struct {
	opclient.RPC
	block common.Hash
}

func (r prunedRPC) CallContext(ctx context.Context, result any, method string, args ...any) error {
	if strings.HasSuffix(method, "Receipts") && args[0] == any(r.block) {
		return nil // as op-reth's null
	}
	return r.RPC.CallContext(ctx, result, method, args...)
}

// TestDamagedVerifier damages each store of a node's verifier, and follows the manual. A block has been replaced before.
// op-node/mends has many more seeds, without a node around the verifier.
//
// Stage: all
func TestDamagedVerifier(t *testing.T) {
	stock := systemtest.Program(t, "stock-op-supernode")
	s := start(t, func(c *devnet.Config) { c.L1Finality = 1000 })
	o, rng := s.Operator(0), rand.New(rand.NewPCG(systemtest.Seed(t, 1), 0))
	node := filepath.Dir(filepath.Dir(o.DenyListDir(chainA)))
	results := filepath.Join(node, "VerifiedAtTimestamp.db")
	// goesOn checks that all blocks so far become safe as they are.
	goesOn := func(s *scenario) {
		had := s.heads()
		s.awaitCrossSafe(s.slotNow())
		s.keeps(had)
	}

	var bad block
	s.step("an invalid block is replaced", func(s *scenario) {
		f := new(forger)
		require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, 5))
		s.tampers(f.tamper)
		bad, _ = s.forceBadBlock(f)
		s.until("the bad block to be replaced", func(ctx context.Context) (bool, error) {
			hash, err := s.BlockHash(ctx, chainB, bad.Number)
			return err == nil && hash != bad.Hash, err
		})
		s.settle()
	})
	// damagedMessage has chain B send a message, and damages its record in the index. It also returns the message's block.
	damagedMessage := func(s *scenario) (devnet.Tx, block) {
		number := s.head(chainB) + 1
		message := s.executing(chainB)
		for len(s.block(chainB, number).Txs) == 1 {
			number++
		}
		s.awaitCrossSafe(s.slotNow())
		const hashes, rest = 64, 16 + 32 // of the block and its parent; the time, the counts, and the hash of a log
		source := s.block(chainB, number)
		damageAt(s.t, filepath.Join(node, "chain-902", "*.wal"), slices.Concat(source.Hash[:], s.blockHash(chainB, number-1).Bytes()), hashes+rng.IntN(rest))
		return message, source
	}
	s.step("a valid one stays, though the index is damaged", func(s *scenario) {
		message, _ := damagedMessage(s)
		s.executes(s.NewBundle().Tx(s.user(3), message))
		goesOn(s)
		require.Contains(s.t, s.statusSays(o, "index of the logs of chain 902 was wrong, and has been rebuilt"), "check the disk")
	})
	s.step("if its receipts are pruned too, another RPC leads on", func(s *scenario) {
		message, source := damagedMessage(s)
		prune := func(c *config.Config) {
			n := c.Nodes[eth.ChainIDFromUInt64(chainB)]
			n.L2 = prunedEndpoint{n.L2, source.Hash}
		}
		require.NoError(s.t, s.restartNode(o, prune))
		s.executes(s.NewBundle().Tx(s.user(3), message))
		had := s.heads()
		said := s.statusSays(o, fmt.Sprintf("until the verifier has the receipts of block %d of chain 902", source.Number))
		require.Contains(s.t, said, "--shared-sequencer.receipts-rpc 902=")

		require.NoError(s.t, s.restartNode(o, func(c *config.Config) {
			prune(c)
			c.ReceiptsRPCs = map[sequence.ChainID]string{chainB: o.EngineRPC(chainB)}
		}))
		goesOn(s)
		s.keeps(had)
		s.statusSays(o, "has been rebuilt")
		require.NoError(s.t, s.restartNode(o, nil))
	})
	s.step("damaged results are refused, and made again", func(s *scenario) {
		require.NoError(s.t, o.StopNode(s.ctx))
		damageAt(s.t, results, []byte(`"hash":"0x`), len(`"hash":"0x`)+rng.IntN(64))
		require.ErrorContains(s.t, o.StartNode(s.ctx), "docs/backup.md#a-damaged-verifier")
		require.NoError(s.t, os.Remove(results))
		require.NoError(s.t, o.StartNode(s.ctx))
		goesOn(s)
	})
	s.step("a damaged deny list stops derivation, and a copy leads on", func(s *scenario) {
		list := filepath.Join(o.DenyListDir(chainB), "denylist.db")
		backup := must.Get(os.ReadFile(list))
		damageAt(s.t, list, []byte(bad.Hash.Hex()), 2+rng.IntN(64))
		s.statusSays(o, "the list of replaced blocks of chain 902 is damaged")
		require.NoError(s.t, o.StopNode(s.ctx))
		require.NoError(s.t, os.WriteFile(list, backup, 0o600))
		require.NoError(s.t, o.StartNode(s.ctx))
		goesOn(s)
	})
	s.step("its safe blocks are those of op-supernode", func(s *scenario) { s.sameAsStock(stock, s.slotNow()) })
}

// TestMaxSafeLag has a chain wait for its batcher.
//
// Stage: all
func TestMaxSafeLag(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		c.Node = func(node *config.Config) {
			for _, n := range node.Nodes {
				n.Driver.MaxSafeLag = 12
			}
		}
	})
	resume := s.pauseBatchers()
	s.statusSays(s.Operator(0), "the limit is 12")
	waited := s.head(chainA)
	resume()
	require.NoError(t, s.AwaitBlock(s.ctx, chainA, waited+13))
}
