package bench

import (
	"encoding/binary"
	"math/big"
	"math/rand/v2"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// workload makes the i-th transaction of a run, without its nonce. It is called concurrently.
type workload func(chain uint64, by common.Address, i int) devnet.Tx

// recipient is an account that has nothing before.
func recipient(i int) common.Address {
	return common.BytesToAddress(crypto.Keccak256(binary.BigEndian.AppendUint64([]byte("recipient"), uint64(i))))
}

// transfers send ETH.
func transfers(chain uint64, _ common.Address, i int) devnet.Tx {
	return devnet.Transfer(chain, 0, recipient(i), common.Big1)
}

// realWorkload has, of ten transactions, five token transfers to random holders, three swaps and two new accounts.
func realWorkload(market *devnet.Market, holders int, seed uint64) workload {
	return func(chain uint64, by common.Address, i int) devnet.Tx {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		switch kind := random.IntN(10); {
		case kind < 5:
			return devnet.TransferToken(chain, 0, heldToken, holder(random.IntN(holders)), common.Big1)
		case kind < 8:
			return market.Buy(chain, big.NewInt(1e9), by)
		}
		return transfers(chain, by, random.Int())
	}
}
