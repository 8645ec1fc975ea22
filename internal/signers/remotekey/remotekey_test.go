package remotekey_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

var (
	secret  = crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("remote")))
	address = crypto.PubkeyToAddress(secret.PublicKey)
	chain   = eth.ChainIDFromUInt64(901)
	block   = remotekey.BlockMessage(chain, opsigner.PayloadHash([]byte("payload")))
)

func both(t *testing.T, test func(*testing.T, *signertest.Signer, *remotekey.Key)) {
	t.Parallel()
	for _, s := range []*signertest.Signer{signertest.Web3Signer(t, secret), signertest.OpSigner(t, secret)} {
		t.Run(s.Reference.Signer, func(t *testing.T) {
			t.Parallel()
			key, err := remotekey.Read(s.File(t), "")
			require.NoError(t, err)
			test(t, s, key.(*remotekey.Key))
		})
	}
}

// becomes waits for an error with a text; "<nil>" is none.
func becomes(t *testing.T, check func() error, text string) {
	t.Helper()
	wait.Until(t, func() bool { return strings.Contains(fmt.Sprint(check()), text) }, text)
}

// Replicas and chains accept the signatures, of which the signer gives half with a high s.
func TestSignatures(t *testing.T) {
	both(t, func(t *testing.T, _ *signertest.Signer, key *remotekey.Key) {
		becomes(t, key.Check, "<nil>")
		for i := range 24 {
			signature, err := key.Sign(block)
			require.NoError(t, err)
			gossiped := opsigner.SignedP2PBlock{Raw: []byte("payload"), Signature: eth.Bytes65(signature)}
			require.NoError(t, gossiped.VerifySignature(&opsigner.OPStackP2PBlockAuthV1{Allowed: address, Chain: chain}))

			tx := &types.DynamicFeeTx{ChainID: big.NewInt(901), Nonce: uint64(i), Gas: 50_000, GasFeeCap: big.NewInt(9), Data: make([]byte, 1+9*i)}
			if i%2 == 0 {
				tx.To, tx.Value, tx.GasTipCap, tx.AccessList = &address, big.NewInt(5), big.NewInt(2), types.AccessList{{Address: address, StorageKeys: []common.Hash{{1}}}}
			}
			signed, err := key.SignTx(types.NewTx(tx))
			require.NoError(t, err)
			from, err := types.Sender(types.LatestSignerForChainID(tx.ChainID), signed)
			require.NoError(t, err)
			require.Equal(t, address, from)
		}
	})
}

func TestSignerFailsAndReturns(t *testing.T) {
	both(t, func(t *testing.T, s *signertest.Signer, key *remotekey.Key) {
		for _, mode := range []signertest.Mode{signertest.Down, signertest.Faulty, signertest.Hanging} {
			s.Set(mode)
			before := s.Signed()
			for range 30 {
				_, err := key.Sign(block)
				require.ErrorIs(t, err, keys.ErrAway)
			}
			require.ErrorIs(t, key.Check(), keys.ErrAway, "whatever its health check says")
			if mode == signertest.Hanging {
				require.Less(t, s.Signed()-before, 10, "callers do not wait for it again")
			}
			s.Set(signertest.Up)
			becomes(t, key.Ready, "<nil>")
			_, err := key.Sign(block)
			require.NoError(t, err)
		}
	})
}

func TestWrongPeers(t *testing.T) {
	both(t, func(t *testing.T, s *signertest.Signer, _ *remotekey.Key) {
		own, other := s.Reference.TLS, signertest.Web3Signer(t, secret).Reference.TLS
		for name, change := range map[string]func(*remotekey.Reference){
			"another authority": func(r *remotekey.Reference) { r.TLS = &remotekey.TLS{CA: other.CA, Cert: own.Cert, Key: own.Key} },
			"another client":    func(r *remotekey.Reference) { r.TLS = &remotekey.TLS{CA: own.CA, Cert: other.Cert, Key: other.Key} },
			"another key":       func(r *remotekey.Reference) { r.Address = common.Address{1}.Hex() },
		} {
			ref := s.Reference
			change(&ref)
			key, err := ref.Key()
			require.NoError(t, err)
			_, err = key.Sign(block)
			require.ErrorIs(t, err, keys.ErrAway, name)
		}
		require.Zero(t, s.Signed())
	})
}

const good = `{"signer":"web3signer","url":"https://signer.invalid","address":"0x0100000000000000000000000000000000000000"}`

func TestKeyFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	for _, c := range [][3]string{
		{"web3signer", "vault", "expected web3signer or op-signer"},
		{"https://", "https://me:hunter2@", "without credentials"},
		{"https://", "", "url: expected"},
		{"0x01", "0x", "address"},
		{`"url"`, `"uri"`, "uri"},
		{"}", "", path},
		{"}", `,"timeout":"11s"}`, "at most 10s"},
		{"}", `,"tls":{"ca":"ca.pem"}}`, "absolute"},
		{"}", `,"tls":{"cert":"/cert.pem"}}`, "both cert and key"},
		{`"url":"https`, `"tls":{},"url":"http`, "no effect"},
	} {
		require.NoError(t, os.WriteFile(path, []byte(strings.Replace(good, c[0], c[1], 1)), 0o600))
		_, err := remotekey.Read(path, "")
		require.ErrorContains(t, err, c[2])
		require.NotContains(t, err.Error(), "hunter2")
	}
	require.NoError(t, os.WriteFile(path, []byte(good), 0o600))
	named, err := keyfile.Address(path)
	require.NoError(t, err)
	require.Equal(t, common.Address{1}, named)
	_, err = keyfile.Read(path, "")
	require.ErrorIs(t, err, keyfile.ErrRemote)
}

func FuzzReference(f *testing.F) {
	f.Add(good)
	f.Add(`{"signer":"privval","url":"tcp://127.0.0.1:1","publicKey":"` + strings.Repeat("A", 43) + `="}`)
	f.Fuzz(func(t *testing.T, text string) {
		var r remotekey.Reference
		if json.Unmarshal([]byte(text), &r) != nil || r.TLS != nil {
			return
		}
		key, _ := r.Key()
		if v, err := r.Validator(); err == nil {
			require.Nil(t, key)
			require.Len(t, v.PubKey, ed25519.PubKeySize)
		}
	})
}

func listen(t *testing.T, ref remotekey.Reference, set string) *remotekey.Validator {
	v, err := ref.Validator()
	require.NoError(t, err)
	require.NoError(t, v.Listen(set, ed25519.GenPrivKey()))
	t.Cleanup(v.Close)
	return v
}

func TestValidatorAdmitsOnlyItsSigner(t *testing.T) {
	t.Parallel()
	port, err := freeport.Reserve()
	require.NoError(t, err)
	at := fmt.Sprintf("127.0.0.1:%d", port)
	s := signertest.Privval(t, "set", at)
	otherID, otherKey := s.Reference, s.Reference
	otherID.URL, otherKey.PublicKey = fmt.Sprintf("tcp://%040d@%s", 1, at), common.Hash{1}.Hex()
	for _, c := range []struct {
		ref       remotekey.Reference
		set, want string
	}{{otherID, "set", "has connected, expected"}, {otherKey, "set", "its key is"}, {s.Reference, "other", `chain ID "other"`}, {s.Reference, "set", "<nil>"}} {
		v := listen(t, c.ref, c.set)
		becomes(t, v.Ready, c.want)
		v.Close()
	}
}

func TestVotesOverSocket(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	crashed, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	require.NoError(t, err)
	crashed.SetUnlinkOnClose(false)
	require.NoError(t, crashed.Close())
	s := signertest.Privval(t, "set", path)
	v := listen(t, s.Reference, "set")
	vote := func(block byte) func() error {
		hash := common.Hash{block}.Bytes()
		id := cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}}
		return func() error {
			return v.SignVote(&cmtproto.Vote{Type: cmtproto.PrecommitType, Height: 1, BlockID: id, Timestamp: time.Now(), Extension: make([]byte, 500_000)})
		}
	}
	s.Set(signertest.Faulty)
	becomes(t, vote(1), "sign_extensions")
	require.ErrorContains(t, v.Check(), "sign_extensions")
	s.Set(signertest.Up)
	becomes(t, vote(1), "<nil>")
	require.NoError(t, v.Check())
	require.ErrorContains(t, vote(2)(), "it refuses")
}
