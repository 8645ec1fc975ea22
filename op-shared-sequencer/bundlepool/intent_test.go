package bundlepool

import (
	"math/big"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// intentPool has chains A and B opted in.
func intentPool(cfg Config) *Pool {
	p := newPool(cfg)
	p.SetProtocol(protocol.V2)
	p.SetSyncChains([]sequence.ChainID{chainA, chainB})
	return p
}

// intended is an intent of alice on chains A and B, after a change. Those who are named sign it.
func intended(t *testing.T, nonce int64, change func(*intent.Intent), signers ...string) *sequence.Bundle {
	in := &intent.Intent{
		User: alice, Payer: alice, Chains: []uint64{uint64(chainA), uint64(chainB)}, Calls: []intent.Call{{ChainID: uint64(chainB)}},
		Gas: intent.MinGas, Fee: big.NewInt(10), Nonce: big.NewInt(nonce), Deadline: uint64(now + 9),
	}
	if change != nil {
		change(in)
	}
	for _, name := range signers {
		in.Version = max(in.Version, 1) // no version is the first router here, as on the wire
		if crypto.PubkeyToAddress(key(name).PublicKey) == in.User {
			require.NoError(t, in.Sign(key(name)))
		} else {
			require.NoError(t, in.Sponsor(key(name), in.Fee))
		}
	}
	return sequence.IntentBundle(in)
}

func sponsored(in *intent.Intent) { in.Payer = crypto.PubkeyToAddress(key("bob").PublicKey) }

func TestIntentIsRefused(t *testing.T) {
	t.Parallel()
	p := intentPool(Config{})
	longer := intended(t, 0, nil, "alice")
	longer.Expiry++
	for b, want := range map[*sequence.Bundle]error{
		longer: ErrTerms,
		intended(t, 0, func(in *intent.Intent) { in.Gas = 0 }):                    ErrTerms,
		intended(t, 0, func(in *intent.Intent) { in.Chains = nil }):               ErrEmpty,
		intended(t, 0, func(in *intent.Intent) { in.Reach(uint64(chainC)) }):      ErrUnknownChain,
		intended(t, 0, func(in *intent.Intent) { in.Deadline = uint64(now - 1) }): ErrExpired,
		intended(t, 0, func(in *intent.Intent) { in.Deadline = 1 << 40 }):         ErrTooFarAhead,
	} {
		_, err := p.Add(b)
		require.ErrorIs(t, err, want)
	}
	b := intended(t, 0, nil, "alice")
	_, err := Valid(b)
	require.ErrorContains(t, err, "cannot be encrypted")
	p.SetProtocol(protocol.V1)
	_, err = p.Add(b)
	require.ErrorIs(t, err, ErrVersion)
}

func TestIntentTakesItsPayersPlace(t *testing.T) {
	t.Parallel()
	storage := map[common.Hash]common.Hash{intent.DepositSlot(alice): {31: 10}}
	p := intentPool(Config{MaxPerSender: 2, Storage: func(chain sequence.ChainID, account common.Address, keys []common.Hash) (out []common.Hash) {
		require.Equal(t, []any{chainA, intent.Router}, []any{chain, account})
		for _, k := range keys {
			out = append(out, storage[k])
		}
		return out
	}})
	add(t, p, intended(t, 0, nil, "alice"))
	for name, b := range map[string]*sequence.Bundle{
		"unsigned":            intended(t, 1, nil),
		"more than deposited": intended(t, 2, func(in *intent.Intent) { in.Fee = big.NewInt(11) }, "alice"),
		"sponsor has nothing": intended(t, 3, sponsored, "alice", "bob"),
	} {
		require.True(t, p.find(add(t, p, b).Hash).isRepeat(), name)
	}
	add(t, p, intended(t, 4, nil, "alice"))
	_, err := p.Add(intended(t, 5, nil, "alice"))
	require.ErrorContains(t, err, alice.Hex())

	// Anybody can change the user's signature beside a sponsor's.
	b := intended(t, 6, sponsored, "alice", "bob")
	storage[intent.DepositSlot(b.Intent().Payer)] = common.Hash{1}
	require.False(t, p.find(add(t, p, b).Hash).isRepeat())
	require.True(t, p.find(add(t, p, intended(t, 6, sponsored, "bob")).Hash).isRepeat())

	slot, bit := intent.NonceSlot(alice, big.NewInt(300))
	storage[slot] = common.BigToHash(new(big.Int).Lsh(common.Big1, uint(bit)))
	_, err = p.Add(intended(t, 300, nil))
	require.ErrorIs(t, err, ErrNonceUsed)
}

func TestUserOrSponsorCancelsAnIntent(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]error{"alice": nil, "bob": nil, "carol": ErrNotSender} {
		p := intentPool(Config{})
		e := add(t, p, intended(t, 0, sponsored, "alice", "bob"))
		signature, err := crypto.Sign(accounts.TextHash([]byte(CancelText(e.Hash))), key(name))
		require.NoError(t, err)
		require.ErrorIs(t, p.Cancel(e.Hash, signature), want)
		if want == nil {
			_, err = p.Add(e.Bundle)
			require.ErrorIs(t, err, ErrCancelled)
		}
	}
}

// An operator that never had the intent learns it from its carriers, and has it through a restart and a reorg.
func TestLifeOfAnIntent(t *testing.T) {
	t.Parallel()
	b := intended(t, 0, nil, "alice")
	agreed := func(slot sequence.Slot, number uint64) []*sequence.Subblock {
		var steps []sequence.Step
		for _, it := range b.Items {
			carrier := transfer("relayer", it.Chain, number).Transaction
			steps = append(steps, sequence.Step{Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, Relay: true, Transactions: [][]byte{carrier}})
		}
		steps[0].Terms = b.Terms
		return agreedSlot(slot, number, steps...)
	}
	p, only := intentPool(Config{}), []common.Hash{b.Hash()}
	require.Equal(t, only, p.Agreed(agreed(now, 7), nil))
	restart := func(want State) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "bundles")
		require.NoError(t, p.Save(path))
		p = newPool(Config{}) // it learns the parameters later
		require.NoError(t, p.Load(path))
		p.SetProtocol(protocol.V2)
		require.Equal(t, want, state(t, p, b.Hash()))
		e, _ := p.Get(b.Hash())
		require.Equal(t, b.Encode(), e.Bundle.Encode())
		require.Equal(t, alice, e.Senders[0])
	}
	restart(Executed)

	again, _ := p.Replaced(chainB, 7)
	require.Equal(t, only, again)
	restart(Pending)
	p.Replaced(chainA, 7)
	require.Equal(t, only, hashes(p.Pending(now+1)))
	require.Equal(t, only, p.Agreed(agreed(now+2, 8), nil))
	s, err := p.Status(b.Hash())
	require.NoError(t, err)
	require.Len(t, s.Items, 2)
	for i, it := range s.Items {
		require.Equal(t, []any{i, uint64(8)}, []any{it.Item, it.BlockNumber})
	}

	p.Advance(b.Expiry + 1)
	p.Replaced(chainA, 8)
	_, undone := p.Replaced(chainB, 8)
	require.Equal(t, only, undone)
	restart(Undone)
}
