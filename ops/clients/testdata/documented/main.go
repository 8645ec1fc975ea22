// Command documented has what the manuals' Go examples leave to their readers. The test adds examples.go with those examples.
package main

import (
	"context"
	"log"
	"math/big"
	"os"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

var (
	ctx         = context.Background()
	operatorURL = os.Getenv("OP_SHARED_SEQUENCER_RPC")
	operator    = must(client.Dial(ctx, operatorURL))
	rollup      = must(ethclient.Dial(os.Getenv("ROLLUP_A")))

	secondOperator = must(client.Dial(ctx, operatorURL))

	key       = must(crypto.ToECDSA(given("KEY")))
	senderKey = key
	user      = crypto.PubkeyToAddress(key.PublicKey)

	signedSend = given("SIGNED_SEND")
	signedSwap = given("SIGNED_SWAP")
	bundle     = client.BundleArgs{Items: []client.ItemArgs{client.Transaction(901, signedSend), client.RelayStep(902), client.Transaction(902, signedSwap)}}

	trader = common.BytesToAddress(given("SHOP"))
	data   = given("DATA")
	wei    = big.NewInt(1e16)
)

func given(name string) []byte { return common.FromHex(os.Getenv(name)) }

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// handle follows each call of an example. It sends a transaction that the call has returned, and waits for it.
func handle(result any, err error) {
	tx, ok := must(result, err).(*types.Transaction)
	if !ok {
		return
	}
	must(tx, rollup.SendTransaction(ctx, tx))
	for must(rollup.NonceAt(ctx, user, nil)) <= tx.Nonce() {
		time.Sleep(250 * time.Millisecond)
	}
}

func main() { examples[os.Args[1]]() }
