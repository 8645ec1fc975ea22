package main

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// transfer makes an item with a transaction of 1 wei for the chain at a URL.
func transfer(ctx context.Context, url string, key *ecdsa.PrivateKey, tips []client.Tips) (item client.ItemArgs, err error) {
	chain, err := ethclient.DialContext(ctx, url)
	if err != nil {
		return item, err
	}
	defer chain.Close()
	id, err := chain.ChainID(ctx)
	if err != nil {
		return item, err
	}
	self := crypto.PubkeyToAddress(key.PublicKey)
	nonce, err := chain.PendingNonceAt(ctx, self)
	if err != nil {
		return item, err
	}
	price, err := chain.SuggestGasPrice(ctx)
	if err != nil {
		return item, err
	}
	for _, t := range tips {
		if uint64(t.ChainID) == id.Uint64() && t.Suggested.ToInt().Cmp(price) > 0 {
			price = t.Suggested.ToInt()
		}
	}
	// An operator may lie.
	if price.Cmp(big.NewInt(client.DefaultMaxFee/(21000+int64(client.MarkGas)))) > 0 {
		return item, fmt.Errorf("a price of %s wei per gas is too high: ask another operator", price)
	}
	tx := types.NewTx(&types.DynamicFeeTx{
		ChainID: id, Nonce: nonce, To: &self, Value: big.NewInt(1), Gas: 21000, GasTipCap: price, GasFeeCap: new(big.Int).Lsh(price, 1),
	})
	return client.Unsigned(id.Uint64(), tx, client.KeySigner(key)), nil
}
