package main

import (
	"context"
	"crypto/ecdsa"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
)

// transfer signs a transaction of 1 wei for the chain at a URL.
func transfer(ctx context.Context, url string, key *ecdsa.PrivateKey) (chainID uint64, raw []byte, err error) {
	chain, err := ethclient.DialContext(ctx, url)
	if err != nil {
		return 0, nil, err
	}
	defer chain.Close()
	id, err := chain.ChainID(ctx)
	if err != nil {
		return 0, nil, err
	}
	self := crypto.PubkeyToAddress(key.PublicKey)
	nonce, err := chain.PendingNonceAt(ctx, self)
	if err != nil {
		return 0, nil, err
	}
	price, err := chain.SuggestGasPrice(ctx)
	if err != nil {
		return 0, nil, err
	}
	tx, err := types.SignNewTx(key, types.LatestSignerForChainID(id), &types.DynamicFeeTx{
		Nonce: nonce, To: &self, Value: big.NewInt(1), Gas: 21000, GasTipCap: price, GasFeeCap: new(big.Int).Lsh(price, 1),
	})
	if err != nil {
		return 0, nil, err
	}
	raw, err = tx.MarshalBinary()
	return id.Uint64(), raw, err
}
