package enginefake

import (
	"context"
	"maps"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

// markExecuted sets the messenger's successfulMessages for the payload of a SentMessage log. It returns false if that was set.
func (o *outcome) markExecuted(source, payload []byte) bool {
	dest, target, nonce, data := payload[32:64], payload[64:96], payload[96:128], payload[128:]
	sender, offset := make([]byte, 32), common.Hash{31: 6 * 32}
	if len(data) >= 32 {
		sender = data[:32]
	}
	hash := crypto.Keccak256(dest, source, nonce, sender, target, offset[:], data[min(len(data), 64):])
	key := crypto.Keccak256Hash(hash, make([]byte, 32))
	if o.executed[key] {
		return false
	}
	executed := map[common.Hash]bool{key: true}
	maps.Copy(executed, o.executed)
	o.executed = executed
	return true
}

// storage is zero but for the messenger's, and for the pause of ETHLiquidity.
func (s *state) storage(account common.Address, key common.Hash) common.Hash {
	if account == predeploys.L2toL2CrossDomainMessengerAddr && s.executed[key] {
		return common.Hash{31: 1}
	}
	if account == predeploys.ETHLiquidityAddr && key == (common.Hash{}) && s.paused {
		return common.Hash{31: 1}
	}
	return common.Hash{}
}

// Storage implements engine.StorageReader.
func (e *Engine) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	if err := e.enter(ctx, "storage"); err != nil {
		return nil, err
	}
	defer e.mu.Unlock()
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		values[i] = e.head().state.storage(account, key)
	}
	return values, nil
}
