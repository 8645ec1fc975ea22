package anvil

import (
	"crypto/ecdsa"
	"encoding/json"
	"slices"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// wallet has the accounts that can send without a signature of the user.
type wallet struct {
	unlocked []common.Address
	keys     map[common.Address]*ecdsa.PrivateKey

	impersonated map[*network.Chain][]common.Address
	anybody      map[*network.Chain]bool
}

func newWallet(keys []*ecdsa.PrivateKey) wallet {
	w := wallet{keys: map[common.Address]*ecdsa.PrivateKey{}, impersonated: map[*network.Chain][]common.Address{}, anybody: map[*network.Chain]bool{}}
	for _, key := range keys {
		address := crypto.PubkeyToAddress(key.PublicKey)
		w.unlocked = append(w.unlocked, address)
		w.keys[address] = key
	}
	return w
}

func (w *wallet) canSend(c *network.Chain, from common.Address) bool {
	return w.keys[from] != nil || w.anybody[c] || slices.Contains(w.impersonated[c], from)
}

func (w *wallet) signTransaction(c *network.Chain, from common.Address, tx *types.Transaction) (*types.Transaction, error) {
	db, err := c.State()
	if err != nil {
		return nil, err
	}
	// No block takes a real signature of an account that was given code (EIP-3607).
	code := db.GetCode(from)
	_, delegated := types.ParseDelegation(code)
	isContract := len(code) > 0 && !delegated
	if key := w.keys[from]; key != nil && !isContract {
		return types.SignTx(tx, c.Signer(), key)
	}
	return network.Impersonate(tx, c.Signer(), from)
}

func (w *wallet) signHash(by common.Address, hash []byte) (hexutil.Bytes, error) {
	key := w.keys[by]
	if key == nil {
		return nil, ethrpc.Invalid("No Signer available: only the unlocked accounts can sign messages, and %s is none of them", by)
	}
	signature, err := crypto.Sign(hash, key)
	if err != nil {
		return nil, err
	}
	signature[crypto.RecoveryIDOffset] += 27
	return signature, nil
}

func (n *Node) listAccounts(r *request) (any, error) {
	return slices.Concat(n.wallet.unlocked, n.wallet.impersonated[r.chain]), nil
}

func (n *Node) impersonate(r *request) (any, error) {
	var account common.Address
	if err := r.decode(1, &account); err != nil {
		return nil, err
	}
	if listed := n.wallet.impersonated[r.chain]; n.wallet.keys[account] == nil && !slices.Contains(listed, account) {
		n.wallet.impersonated[r.chain] = append(listed, account)
	}
	return nil, nil
}

func (n *Node) stopImpersonating(r *request) (any, error) {
	var account common.Address
	if err := r.decode(1, &account); err != nil {
		return nil, err
	}
	n.wallet.impersonated[r.chain] = slices.DeleteFunc(n.wallet.impersonated[r.chain], func(a common.Address) bool { return a == account })
	return nil, nil
}

func (n *Node) autoImpersonate(r *request) (any, error) {
	var on bool
	if err := r.decode(1, &on); err != nil {
		return nil, err
	}
	n.wallet.anybody[r.chain] = on
	return nil, nil
}

func (n *Node) ethSign(r *request) (any, error) {
	var account common.Address
	var text hexutil.Bytes
	if err := r.decode(2, &account, &text); err != nil {
		return nil, err
	}
	return n.wallet.signHash(account, accounts.TextHash(text))
}

func (n *Node) personalSign(r *request) (any, error) {
	var text hexutil.Bytes
	var account common.Address
	var password string
	if err := r.decode(2, &text, &account, &password); err != nil {
		return nil, err
	}
	return n.wallet.signHash(account, accounts.TextHash(text))
}

func (n *Node) signTypedData(r *request) (any, error) {
	var quoted string
	if r.has(1) && json.Unmarshal(r.params[1], &quoted) == nil { // as libraries send it
		r.params[1] = json.RawMessage(quoted)
	}
	var account common.Address
	var data typedData
	if err := r.decode(2, &account, &data); err != nil {
		return nil, err
	}
	hash, err := data.hash()
	if err != nil {
		return nil, invalid(err)
	}
	return n.wallet.signHash(account, hash)
}
