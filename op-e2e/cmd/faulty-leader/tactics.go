package main

import (
	"crypto/ecdsa"
	"fmt"
	"math/big"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-chain-ops/devkeys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

// tactic has its times in percent of the block time. Each stays below the time after which op-node takes a client for hung.
type tactic struct {
	run, store int // that the transaction costs the other nodes
	// forecasts: the leader's fill lasts long enough to be streamed, so voters run the transaction before the proposal.
	forecasts bool
	ownSeal   int // for which the leader keeps its proposal back
}

var tactics = map[schedule.Kind]tactic{
	schedule.LeaderStores:   {run: 30, store: 150, forecasts: true},
	schedule.LeaderRuns:     {run: 190},
	schedule.LeaderOvertime: {run: 140, forecasts: true, ownSeal: 190},
}

// marker is the calldata by which the proxies know the transaction.
var marker = []byte("a faulty leader's transaction")

// sender is a funded account of the development mnemonic that no user of a chaos run has.
const sender = 9

// play is a tactic in force.
type play struct {
	order
	tactic
	key      *ecdsa.PrivateKey
	suffered atomic.Int64 // calls of the other nodes
	told     sync.Map     // the transaction of each fill under way, by session
	blocks   sync.Map     // the hashes of those that have such a transaction
}

// newPlay returns nil for an order without a tactic.
func newPlay(o order) (*play, error) {
	if o.Tactic == "" {
		return nil, nil
	}
	t, known := tactics[schedule.Kind(o.Tactic)]
	if !known {
		return nil, fmt.Errorf("there is no tactic %q", o.Tactic)
	}
	keys, err := devkeys.NewMnemonicDevKeys(devkeys.TestMnemonic)
	if err != nil {
		return nil, err
	}
	key, err := keys.Secret(devkeys.UserKey(sender))
	if err != nil {
		return nil, err
	}
	key, err = crypto.ToECDSA(crypto.FromECDSA(key)) // without cgo, a key signs only with go-ethereum's own curve
	return &play{order: o, tactic: t, key: key}, err
}

func (p *play) time(percent int) time.Duration { return p.BlockTime * time.Duration(percent) / 100 }

func (p *play) address() common.Address { return crypto.PubkeyToAddress(p.key.PublicKey) }

func (p *play) transaction(nonce uint64) ([]byte, error) {
	chain, self := new(big.Int).SetUint64(p.Chain), p.address()
	tx, err := types.SignNewTx(p.key, types.LatestSignerForChainID(chain), &types.DynamicFeeTx{
		ChainID: chain, Nonce: nonce, To: &self, Data: marker, Gas: 30_000, GasTipCap: big.NewInt(params.GWei), GasFeeCap: big.NewInt(1000 * params.GWei),
	})
	if err != nil {
		return nil, err
	}
	return tx.MarshalBinary()
}
