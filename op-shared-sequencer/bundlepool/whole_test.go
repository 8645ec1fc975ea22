package bundlepool

import (
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func hashesOf(items ...sequence.BundleItem) (out []common.Hash) {
	for _, item := range items {
		out = append(out, crypto.Keccak256Hash(item.Transaction))
	}
	return out
}

// undo executes a bundle that expires now, and replaces its blocks on some chains.
func undo(t *testing.T, p *Pool, b *sequence.Bundle, chains ...sequence.ChainID) *Entry {
	t.Helper()
	e := add(t, p, b)
	require.NoError(t, p.Done(e.Hash, executed(e, now, 1, "")))
	p.Advance(now + 1)
	for _, chain := range chains {
		p.Replaced(chain, 1)
	}
	return e
}

func passADay(p *Pool, chains *chainsKnow) {
	p.Advance(p.Slot() + p.cfg.UndoneRetention + 1)
	chains.at = p.Slot()
	p.Weed(p.Slot())
}

func TestUndoneIsKeptWhileAnyNonceIsFree(t *testing.T) {
	t.Parallel()
	chains := &chainsKnow{nonces: map[common.Address]uint64{}}
	p := newPool(Config{Known: chains.known})
	pays, delivers := transfer("alice", chainA, 0), transfer("bob", chainB, 0)
	e := undo(t, p, bundle(now, pays, delivers), chainA, chainB)
	for _, sender := range []common.Address{e.Senders[1], e.Senders[0]} {
		passADay(p, chains)
		require.Equal(t, hashesOf(pays), p.Reserved(chainA, p.Slot()))
		require.Equal(t, hashesOf(pays), p.Dropped(chainA))
		require.Equal(t, hashesOf(delivers), p.Dropped(chainB))
		chains.nonces[sender] = 1
	}
	passADay(p, chains)
	require.Empty(t, p.Reserved(chainA, p.Slot()))
	require.Empty(t, p.reserved.replacedByTx)
	_, err := p.Status(e.Hash)
	require.ErrorIs(t, err, ErrUnknownBundle)
}

// Leaders relay no message of a reserved transaction.
func TestStandingPartIsReleased(t *testing.T) {
	t.Parallel()
	chains := new(chainsKnow)
	p := newPool(Config{Known: chains.known})
	stands, lost := transfer("alice", chainA, 0), transfer("alice", chainB, 0)
	e := undo(t, p, bundle(now, stands, lost), chainB)
	require.NoError(t, p.Done(e.Hash, failed(Fail, "reverted")))
	require.Equal(t, hashesOf(stands), p.Reserved(chainA, p.Slot()))
	passADay(p, chains)
	require.Empty(t, p.Reserved(chainA, p.Slot()))
	require.Equal(t, hashesOf(lost), p.Reserved(chainB, p.Slot()))
}

func TestTargetOfAnUndoneBackrunIsFree(t *testing.T) {
	t.Parallel()
	chains := new(chainsKnow)
	cfg, path := Config{Known: chains.known}, filepath.Join(t.TempDir(), "bundles")
	target, backrun := transfer("victim", chainA, 0), transfer("alice", chainA, 0)
	chains.publish(target)
	p := newPool(cfg)
	undo(t, p, bundle(now, target, backrun), chainA)
	chains.publish(backrun) // as the reorg does
	require.NoError(t, p.Save(path))
	restarted := newPool(cfg)
	require.NoError(t, restarted.Load(path))
	for _, p := range []*Pool{p, restarted} {
		require.Equal(t, hashesOf(backrun), p.Reserved(chainA, p.Slot()))
		require.Equal(t, hashesOf(backrun), p.Dropped(chainA))
		add(t, p, bundle(now+5, target, transfer("bob", chainA, 0)))
	}
}

// A bundle that is sent again after the reorg finds its own transactions in the mempools.
func TestReorgMakesNothingPublic(t *testing.T) {
	t.Parallel()
	chains := new(chainsKnow)
	p := newPool(Config{Known: chains.known})
	pays, delivers := transfer("alice", chainA, 0), transfer("alice", chainB, 0)
	b := bundle(now+5, pays, delivers)
	e := undo(t, p, b, chainA, chainB)
	chains.publish(pays)
	for range 2 {
		require.NoError(t, p.Done(e.Hash, failed(Fail, "reverted")))
		require.Equal(t, hashesOf(pays), p.Dropped(chainA))
		add(t, p, b)
	}
}

// Anybody can read the replaced blocks, and make a bundle of what he finds there.
func TestNoBundleHasAPartOfAnUndoneOne(t *testing.T) {
	t.Parallel()
	pays, relay, delivers := transfer("alice", chainA, 0), relayStep(chainB), transfer("bob", chainB, 0)
	mayFail := delivers
	mayFail.MayRevert = true
	both, target := []sequence.ChainID{chainA, chainB}, transfer("victim", chainA, 0)
	for name, c := range map[string]struct {
		first   *sequence.Bundle
		lost    []sequence.ChainID
		next    *sequence.Bundle
		refused bool
	}{
		"the payment alone":         {bundle(now, pays, delivers), both, bundle(now+9, pays), true},
		"while it waits again":      {bundle(now+9, pays, delivers), both, bundle(now+9, pays), true},
		"without its relay step":    {bundle(now, pays, relay), both, bundle(now+9, pays), true},
		"with another delivery":     {bundle(now, pays, delivers), both, bundle(now+9, pays, transfer("mallory", chainB, 0)), true},
		"with one that may fail":    {bundle(now, pays, delivers), both, bundle(now+9, pays, mayFail), true},
		"in another order":          {bundle(now, pays, delivers), both, bundle(now+9, delivers, pays), true},
		"without what it follows":   {behind(target, pays, delivers), both, bundle(now+9, pays, delivers), true},
		"whole, with a later slot":  {bundle(now, pays, relay, delivers), both, bundle(now+9, pays, relay, delivers), false},
		"whole, with a further tip": {bundle(now, pays, delivers), both, bundle(now+9, pays, delivers, transfer("bob", chainB, 1)), false},
		"all that is lost":          {bundle(now, pays, delivers), both[1:], bundle(now+9, delivers), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPool(Config{Followers: true})
			undo(t, p, c.first, c.lost...)
			_, err := p.Add(c.next)
			if !c.refused {
				require.NoError(t, err)
				return
			}
			require.ErrorIs(t, err, ErrUndone)
			require.ErrorContains(t, err, "sign it again with another fee")
		})
	}
}
