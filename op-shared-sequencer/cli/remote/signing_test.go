package remote

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// claims is an operator whose answers a test chooses.
type claims struct {
	fee  int64
	slot time.Time
}

func (c claims) SimulateIntent(intent.Intent, client.SimulateOptions) client.IntentSimulation {
	return client.IntentSimulation{Success: true, Slot: hexutil.Uint64(c.slot.Unix()), Gas: intent.MinGas, Fee: (*hexutil.Big)(big.NewInt(c.fee))}
}

// Call returns the version that it was asked for.
func (claims) Call(args client.CallArgs) hexutil.Bytes { return []byte{byte(args.Version)} }

func (c claims) EncryptionKey() client.EncryptionKey {
	return client.EncryptionKey{Epoch: 1, PublicKey: p256.Base(p256.Int(7)).Bytes(), Slot: hexutil.Uint64(c.slot.Unix()), SlotSeconds: 1}
}

func (claims) SendEncryptedBundle(hexutil.Bytes) client.SendResult { return client.SendResult{} }

func (c claims) serve(t *testing.T) string {
	server := rpc.NewServer()
	require.NoError(t, server.RegisterName(client.Namespace, c))
	node := httptest.NewServer(server)
	t.Cleanup(node.Close)
	return node.URL
}

func newKeyFile(t *testing.T) (common.Address, string) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte(common.Bytes2Hex(crypto.FromECDSA(key))), 0o600))
	return crypto.PubkeyToAddress(key.PublicKey), file
}

// exits runs a command on an input, and returns all that it prints.
func exits(t *testing.T, code int, input string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	exit := Run(t.Context(), append([]string{"sharedseq"}, args...), program.Env{In: strings.NewReader(input), Out: &out, Err: &out})
	require.Equal(t, code, exit, out.String())
	return out.String()
}

func TestSponsorNamesTheMostThatItPays(t *testing.T) {
	sponsor, key := newKeyFile(t)
	sign := func(code int, user common.Address, flags ...string) string {
		file := fmt.Sprintf(`{"user":"%s","payer":"%s","chains":[901],"calls":[{"chainId":901,"to":"%[1]s"}],"gas":50000,"fee":"1000000000000000000","nonce":0,"deadline":9}`, user, sponsor)
		return exits(t, code, file, append([]string{"intent", "sign", "--sender-key-file", key}, flags...)...)
	}
	stranger := common.Address{1}
	require.Contains(t, sign(program.ExitUsage, stranger), "--sponsor")
	require.Contains(t, sign(program.ExitUsage, stranger, "--max-fee", "1"), "--sponsor")
	require.Contains(t, sign(program.ExitUsage, stranger, "--sponsor"), "--max-fee")
	require.Contains(t, sign(program.ExitUsage, stranger, "--sponsor", "--max-fee", "much"), "--max-fee: ")
	require.Contains(t, sign(program.ExitFailed, stranger, "--sponsor", "--max-fee", "0.999999999999999999"), "raise --max-fee")
	require.Contains(t, sign(program.ExitUsage, sponsor, "--sponsor", "--max-fee", "1"), "as the user too")
	require.Contains(t, sign(program.ExitOK, stranger, "--sponsor", "--max-fee", "1"), "payerSignature")
}

func TestIntentIsNotSignedOnOneOperatorsWord(t *testing.T) {
	user, key := newKeyFile(t)
	sign := func(code int, operator claims, flags ...string) string {
		file := fmt.Sprintf(`{"user":"%s","calls":[{"chainId":901,"to":"%[1]s"}]}`, user)
		return exits(t, code, file, append([]string{"intent", "sign", "--sender-key-file", key, "--rpc", operator.serve(t)}, flags...)...)
	}
	now := time.Now()
	sign(program.ExitOK, claims{client.DefaultMaxFee, now})
	require.Contains(t, sign(program.ExitFailed, claims{client.DefaultMaxFee + 1, now}), "expected at most 0.005 ETH: raise --max-fee")
	sign(program.ExitOK, claims{1e18, now}, "--max-fee", "1")
	require.Contains(t, sign(program.ExitFailed, claims{1, now.AddDate(1, 0, 0)}), "give the intent a deadline")
}

func TestSecondRouterIsTheDefault(t *testing.T) {
	user, key := newKeyFile(t)
	url := claims{1, time.Now()}.serve(t)
	for version, verifier := range map[string]common.Address{"": intent.Entry, `"version":1,`: intent.Router, `"version":2,`: intent.Entry} {
		file := fmt.Sprintf(`{%s"user":"%s","calls":[{"chainId":901,"to":"%[2]s"}]}`, version, user)
		var signed intent.Intent
		require.NoError(t, json.Unmarshal([]byte(exits(t, program.ExitOK, file, "intent", "sign", "--sender-key-file", key, "--rpc", url)), &signed))
		require.Equal(t, verifier, signed.Verifier(), version)
		require.True(t, signed.SignedByPayer())
	}
	require.Equal(t, "0x02\n", exits(t, program.ExitOK, "", "call", "--rpc", url, "901", user.Hex(), "0x"))
	require.Equal(t, "0x01\n", exits(t, program.ExitOK, "", "call", "--rpc", url, "--router-version", "1", "901", user.Hex(), "0x"))
}

func TestEncryptingNeedsASecondOperatorOrTrust(t *testing.T) {
	_, key := newKeyFile(t)
	operator := claims{slot: time.Now()}
	alice, bob := operator.serve(t), operator.serve(t)
	send := func(code int, flags ...string) string {
		args := []string{"bundle", "send", "--encrypted", "--sender-key-file", key, "--rpc", alice}
		return exits(t, code, `{"items":[{"chainId":901,"relay":true}]}`, append(args, flags...)...)
	}
	require.Contains(t, send(program.ExitUsage), "--compare-key, or give --trust-operator")
	require.Contains(t, send(program.ExitUsage, "--compare-key", alice+"/"), "expected another")
	send(program.ExitOK, "--compare-key", bob)
	send(program.ExitOK, "--trust-operator")
}
