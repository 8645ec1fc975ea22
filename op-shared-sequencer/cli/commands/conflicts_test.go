package commands

import (
	"encoding/json"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestCompareCertificates(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	signed := func(s client.Statement) (*client.Certificate, string) {
		signature, err := crypto.Sign(s.Digest().Bytes(), key)
		require.NoError(t, err)
		signature[64] += 27
		answer := client.Certified{Certificate: client.Certificate{Statement: s, Signatures: []hexutil.Bytes{signature}}}
		data, err := json.Marshal(answer)
		require.NoError(t, err)
		return &answer.Certificate, write(t, string(data))
	}
	one, first := signed(client.Statement{Height: 5})
	other, second := signed(client.Statement{Height: 5, Subblock: common.Hash{1}})
	_, later := signed(client.Statement{Height: 6})

	require.Contains(t, run(t, "certificate", "compare", first, first).ok(t), "0 keys")
	run(t, "certificate", "compare", first, later).fails(t, ExitUsage, "expected one height")
	run(t, "certificate", "compare", first, write(t, "{}")).fails(t, ExitUsage, "no signed certificate")
	run(t, "certificate", "compare", first).fails(t, ExitUsage, "two files")
	r := run(t, "certificate", "compare", first, second)
	require.Equal(t, ExitDegraded, r.code, r.err)
	require.Contains(t, r.out, crypto.PubkeyToAddress(key.PublicKey).Hex())
	require.Contains(t, r.out, hexutil.Encode(client.Conflicts(one, other)[0].SlashCall()))
}
