package remotekey

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
)

// web3Signer uses the REST API of Web3Signer's eth1 mode. Its JSON-RPC would add a prefix to messages, and serves one chain.
type web3Signer struct {
	url        string
	http       *http.Client
	address    common.Address
	identifier atomic.Pointer[string] // the public key, as the signer spells it
}

func (w *web3Signer) health(ctx context.Context) error {
	answer, err := w.request(ctx, http.MethodGet, "publicKeys", nil)
	if err != nil {
		return err
	}
	var listed []string
	if err := json.Unmarshal(answer, &listed); err != nil {
		return fmt.Errorf("its list of keys: %w", err)
	}
	for _, identifier := range listed {
		const point = 64 // after a prefix, if there is one
		if key := common.FromHex(identifier); len(key) >= point && common.BytesToAddress(crypto.Keccak256(key[len(key)-point:])) == w.address {
			w.identifier.Store(&identifier)
			return nil
		}
	}
	return fmt.Errorf("none of its %d keys is that of %s", len(listed), w.address)
}

func (w *web3Signer) sign(ctx context.Context, message []byte) ([]byte, error) {
	if w.identifier.Load() == nil {
		if err := w.health(ctx); err != nil {
			return nil, err
		}
	}
	answer, err := w.request(ctx, http.MethodPost, "sign/"+*w.identifier.Load(), fmt.Appendf(nil, `{"data":"0x%x"}`, message))
	if err != nil {
		return nil, err
	}
	signature, err := hexutil.Decode(string(bytes.TrimSpace(answer)))
	if err != nil {
		return nil, fmt.Errorf("it answers %.80q: expected a signature in hex", answer)
	}
	return signature, nil
}

func (w *web3Signer) signTx(ctx context.Context, tx *types.Transaction) ([]byte, error) {
	fields, err := rlp.EncodeToBytes([]any{tx.ChainId(), tx.Nonce(), tx.GasTipCap(), tx.GasFeeCap(), tx.Gas(), tx.To(), tx.Value(), tx.Data(), tx.AccessList()})
	if err != nil {
		return nil, err
	}
	return w.sign(ctx, append([]byte{types.DynamicFeeTxType}, fields...))
}

func (w *web3Signer) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, w.url+"/api/v1/eth1/"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header["Idempotency-Key"] = nil // net/http then repeats a request that meets a connection which the signer has just closed
	res, err := w.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxBytes))
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("it answers with status %d: %.200q", res.StatusCode, answer)
	}
	return answer, err
}
