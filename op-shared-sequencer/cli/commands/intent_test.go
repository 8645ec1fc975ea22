package commands

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// System tests have the commands that simulate.
func TestIntent(t *testing.T) {
	account := func() (address, file string) {
		key, err := crypto.GenerateKey()
		require.NoError(t, err)
		return crypto.PubkeyToAddress(key.PublicKey).Hex(), write(t, hexutil.Encode(crypto.FromECDSA(key)))
	}
	user, userKey := account()
	payer, payerKey := account()
	_, otherKey := account()
	o := good()
	url := o.serve(t)
	file := fmt.Sprintf(`{"user":%q,"payer":%q,"chains":[901,902],"calls":[{"chainId":902,"to":%[1]q}],"gas":100000,"fee":0,"nonce":0,"deadline":%[3]d}`, user, payer, uint64(slot)+5)

	// This operator simulates no intents: one that is complete is signed as it is, with its zeros.
	signed := runWith(t, file, "intent", "sign", "--rpc", url, "--sender-key-file", userKey).ok(t)
	var in intent.Intent
	require.NoError(t, json.Unmarshal([]byte(signed), &in))
	require.Zero(t, in.Nonce.Sign())
	require.Zero(t, in.Fee.Sign())
	require.EqualValues(t, 2, in.Version)
	out := runWith(t, signed, "intent", "send", "--rpc", url, "--sender-key-file", payerKey, "--sponsor", "--max-fee", "0").ok(t)
	require.Contains(t, out, o.sent.Hash().Hex())
	require.Contains(t, runWith(t, signed, "intent", "sign", "--sponsor", "--max-fee", "0", "--sender-key-file", payerKey).ok(t), "payerSignature")
	runWith(t, strings.ReplaceAll(file, user, payer), "intent", "sign", "--sponsor", "--max-fee", "0", "--sender-key-file", payerKey).fails(t, ExitUsage, "as the user too")
	require.True(t, o.sent.Intent().SignedByPayer())
	require.Equal(t, in.Signature, o.sent.Intent().Signature)
	require.Equal(t, in.Digest(), o.sent.Intent().Digest())

	runWith(t, strings.Replace(file, `"nonce":0,`, "", 1), "intent", "sign", "--rpc", url, "--sender-key-file", userKey).fails(t, ExitFailed, "simulates no intents")
	runWith(t, file, "intent", "sign").fails(t, ExitUsage, "--sender-key-file: missing")
	runWith(t, file, "intent", "sign", "--sender-key-file", otherKey).fails(t, ExitUsage, "expected that of the intent's user "+user)
	runWith(t, strings.Replace(file, `"gas"`, `"gaz"`, 1), "intent", "simulate", "--rpc", url).fails(t, ExitUsage, "gaz")
	runWith(t, file, "intent", "send", "--rpc", url).fails(t, ExitUsage, "not signed")
	runWith(t, signed, "intent", "send", "--rpc", url).fails(t, ExitUsage, "its payer "+payer)

	run(t, "call", "901", user).fails(t, ExitUsage, "expected a chain, a contract and the call's data")
	run(t, "call", "A", user, "0x").fails(t, ExitUsage, "the chain: ")
	run(t, "call", "901", "0x12", "0x").fails(t, ExitUsage, "the contract: ")
	run(t, "call", "901", user, "0x1").fails(t, ExitUsage, "the data: ")
}
