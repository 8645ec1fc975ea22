package readiness

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
)

// recentStates is above the number of states that an op-geth has even if it keeps no old ones.
const recentStates = 130

// konaMethods are what kona-host asks of a chain's client, besides old proofs.
var konaMethods = []string{"debug_executePayload", "debug_dbGet", "debug_getRawHeader"}

// Client is the RPC of an execution client.
type Client interface {
	Call(ctx context.Context, result any, method string, args ...any) error
}

// Proofs says what a client can prove.
type Proofs struct {
	// Block is the old one that was tried, and Refusal why it has no proof. That is nil if it has.
	Block   uint64
	Refusal error
	// Young says that the chain is too short to show whether the client will drop old states.
	Young bool
	// Lacks are the methods of kona-host that the client does not serve.
	Lacks []string
}

// TryProofs asks for the proof that a withdrawal needs, at a block that is at least as old as the anchor.
func TryProofs(ctx context.Context, client Client, f *games.Factory, chain games.Chain) (Proofs, error) {
	var head hexutil.Uint64
	if err := client.Call(ctx, &head, "eth_blockNumber"); err != nil {
		return Proofs{}, err
	}
	genesis := chain.Rollup.Genesis.L2.Number
	p := Proofs{Block: genesis, Young: uint64(head) <= genesis+recentStates}
	if !p.Young {
		p.Block = uint64(head) - recentStates
	}
	if f.Anchored() {
		p.Block = min(p.Block, f.Block(chain, f.At))
	}
	var proof struct{ AccountProof []hexutil.Bytes }
	err := client.Call(ctx, &proof, "eth_getProof", predeploys.L2ToL1MessagePasserAddr, []common.Hash{{}}, hexutil.Uint64(p.Block))
	switch refusal, answered := errors.AsType[rpc.Error](err); {
	case answered:
		p.Refusal = refusal
	case err != nil:
		return p, err
	case len(proof.AccountProof) == 0:
		p.Refusal = errors.New("the proof is empty")
	}
	for _, method := range konaMethods {
		err := client.Call(ctx, nil, method) // without parameters, so that it does no work
		refusal, answered := errors.AsType[rpc.Error](err)
		if err != nil && !answered {
			return p, fmt.Errorf("trying what kona-host needs: %w", err)
		}
		if answered && eth.ErrorCode(refusal.ErrorCode()) == eth.MethodNotFound {
			p.Lacks = append(p.Lacks, method)
		}
	}
	return p, nil
}
