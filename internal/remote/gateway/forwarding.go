package gateway

import (
	"context"
	"errors"
	"math/big"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// No leader reads a follower's mempool, so its client has to forward transactions. No standard method says whether it does. The
// gateway therefore sends it a probe: a transaction from an empty account, which gateways refuse in other words than mempools do.

// probeRecipient marks a probe.
var probeRecipient = common.BytesToAddress(crypto.Keccak256([]byte("op-shared-sequencer: does this client forward?")))

// gatewaysWords are in a gateway's refusal of an empty account (server.affords), and in no mempool's.
const gatewaysWords = "balance 0, queued cost 0"

// errProbe answers a probe also on a chain without remote calls, where the gateway would leave it to the client.
var errProbe = errors.New(core.ErrInsufficientFunds.Error() + ": " + gatewaysWords + ": this address is reserved for probes")

func isProbe(tx *signed) bool { return tx.To() != nil && *tx.To() == probeRecipient }

// newProbe signs with a new key, so that nobody can have funded it. The tip is above any minimum, and the fee below any cap.
func (s *server) newProbe() (*signed, error) {
	key, err := crypto.GenerateKey()
	if err != nil {
		return nil, err
	}
	tip := big.NewInt(1000 * params.GWei)
	tx, err := types.SignNewTx(key, types.LatestSignerForChainID(s.chain.ID.ID().ToBig()), &types.DynamicFeeTx{
		To: &probeRecipient, Gas: 30_000, GasTipCap: tip, GasFeeCap: tip, AccessList: types.AccessList{{Address: synccall.Want}},
	})
	if err != nil {
		return nil, err
	}
	raw, err := tx.MarshalBinary()
	return &signed{Transaction: tx, from: crypto.PubkeyToAddress(key.PublicKey), raw: raw}, err
}

// forwarding is what the last probe has shown.
type forwarding struct {
	mu      sync.Mutex // held during a probe, which only sends wait for
	refusal error      // nil: the client's transactions reach a leader
	until   time.Time
}

// checkMempool refuses what would stay in the client's mempool, where no leader finds it.
func (s *server) checkMempool(ctx context.Context) error {
	if !s.Follower {
		return nil
	}
	f := &s.forwarding
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.Clock.Now().Before(f.until) {
		return f.refusal
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), holdTime) // the answer serves other users too
	defer cancel()
	f.refusal = s.probeForwarding(ctx)
	lasts := forwardingTime
	if f.refusal != nil {
		lasts = identityRetry
	}
	f.until = s.Clock.Now().Add(lasts)
	return f.refusal
}

// forwardingTime is for how long a client is taken to go on forwarding. It is about what a restart with other settings takes.
const forwardingTime = 5 * time.Second

func (s *server) probeForwarding(ctx context.Context) error {
	if s.isForeign(ctx) { // it can be an operator's own, whose mempool needs no forwarding
		return nil
	}
	probe, err := s.newProbe()
	if err != nil {
		return err
	}
	// Our op-geth knows, also if it forwards to a client, whose answer would be a mempool's.
	if told, err := s.offer(ctx, engine.Trial{Raw: probe.raw, From: probe.from}, false); err == nil && told.Forwards {
		return nil
	}
	var hash hexutil.Bytes
	switch answer := s.chain.Ask(ctx, &hash, "eth_sendRawTransaction", probe.raw); {
	case answer != nil && strings.Contains(answer.Error(), gatewaysWords):
		return nil
	case answer == nil, strings.Contains(answer.Error(), "insufficient funds"):
		return tryAgain(kindClientRefuses, client.CodeUnavailable, "this follower takes no plain transactions for chain %s, as its client forwards them to no gateway: "+
			"use another node, or have its owner run init with --forward-to", s.chain.ID)
	default:
		s.Log.Debug("A probe of the client's forwarding has failed", "chain", s.chain.ID, "err", answer) // which may name hosts
		return tryAgain(kindClientDown, client.CodeUnavailable, "this follower's client of chain %s has not shown that it reaches an operator: try again, or use another node", s.chain.ID)
	}
}
