package signertest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
)

// Web3Signer serves the REST API of its eth1 mode: keys go by their 64 bytes, data are hashed, and v is 27 or 28.
func Web3Signer(t testing.TB, key *ecdsa.PrivateKey) *Signer {
	k := &kms{new(Signer), t.Context(), key}
	identifier := hexutil.Encode(crypto.FromECDSAPub(&key.PublicKey)[1:])
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/eth1/publicKeys", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `["0x%0128x",%q]`, 1, identifier)
	})
	mux.HandleFunc("POST /api/v1/eth1/sign/"+identifier, func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Data hexutil.Bytes }
		if json.NewDecoder(r.Body).Decode(&body) != nil || len(body.Data) == 0 {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		signature := k.sign(crypto.Keccak256Hash(body.Data))
		signature[crypto.RecoveryIDOffset] += 27
		fmt.Fprint(w, hexutil.Encode(signature))
	})
	return k.serve(t, remotekey.Web3Signer, mux)
}

// OpSigner signs transactions and the hashes of payloads, and nothing else.
func OpSigner(t testing.TB, key *ecdsa.PrivateKey) *Signer {
	k := &kms{new(Signer), t.Context(), key}
	server := rpc.NewServer()
	for namespace, api := range map[string]any{"health": healthAPI{}, "eth": ethAPI{k}, "opsigner": blockAPI{k}} {
		require.NoError(t, server.RegisterName(namespace, api))
	}
	return k.serve(t, remotekey.OpSigner, server)
}

type (
	healthAPI struct{}
	ethAPI    struct{ k *kms }
	blockAPI  struct{ k *kms }
)

func (healthAPI) Status() string { return "stand-in" }

func (a ethAPI) SignTransaction(args opsigner.TransactionArgs) (hexutil.Bytes, error) {
	if err := errors.Join(args.Check(), a.k.owns(args.From)); err != nil {
		return nil, err
	}
	data, err := args.ToTransactionData()
	if err != nil {
		return nil, err
	}
	tx := types.NewTx(data)
	signer := types.LatestSignerForChainID(tx.ChainId())
	if tx, err = tx.WithSignature(signer, a.k.sign(signer.Hash(tx))); err != nil {
		return nil, err
	}
	return tx.MarshalBinary()
}

func (a blockAPI) SignBlockPayload(args opsigner.BlockPayloadArgs) (hexutil.Bytes, error) {
	message, err := args.Message()
	if err := errors.Join(err, a.k.owns(args.SenderAddress)); err != nil {
		return nil, err
	}
	return a.k.sign(message.ToSigningHash()), nil
}

// kms is what is behind a signer.
type kms struct {
	*Signer
	test context.Context
	key  *ecdsa.PrivateKey
}

func (k *kms) owns(a *common.Address) error {
	if a == nil || *a != crypto.PubkeyToAddress(k.key.PublicKey) {
		return errors.New("this client may not sign for that address")
	}
	return nil
}

// sign takes a random nonce and leaves s in either half, as a cloud's KMS does.
func (k *kms) sign(digest common.Hash) []byte {
	defer k.release(k.test)
	nonce, err := crypto.GenerateKey()
	if err != nil {
		panic(err)
	}
	number := func(key *ecdsa.PrivateKey) *big.Int { return new(big.Int).SetBytes(crypto.FromECDSA(key)) }
	s, order, point := number(k.key), crypto.S256().Params().N, crypto.FromECDSAPub(&nonce.PublicKey)
	if k.is(Faulty) {
		s.SetInt64(7)
	}
	signature := point[1:] // x is r, and the parity of y is v
	signature = append(signature, signature[63]&1)
	s.Mul(s, new(big.Int).SetBytes(signature[:32])).Add(s, digest.Big())
	s.Mul(s, new(big.Int).ModInverse(number(nonce), order)).Mod(s, order).FillBytes(signature[32:64])
	return signature
}

// serve requires mutual TLS. One certificate is the authority's, the server's and the client's.
func (k *kms) serve(t testing.TB, protocol string, api http.Handler) *Signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{"localhost"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	public, clients := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), x509.NewCertPool()
	clients.AppendCertsFromPEM(public)

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if k.is(Down) {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients}
	server.StartTLS()
	t.Cleanup(server.Close)
	path := write(t, public)
	k.Reference = remotekey.Reference{
		Signer: protocol, URL: server.URL, Address: crypto.PubkeyToAddress(k.key.PublicKey).Hex(),
		TLS: &remotekey.TLS{CA: path, Cert: path, Key: write(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))},
	}
	return k.Signer
}
