package bundlepool

import (
	"os"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

// Once its pages can be read again, a pool is as one that has never needed them.
func TestReadErrorPasses(t *testing.T) {
	t.Parallel()
	settle := func(p *Pool) {
		p.Settled(chainA, 50)
		p.Settled(chainB, 50)
	}
	for name, meanwhile := range map[string]func(p *Pool, first *Entry){
		"a fill and a batch": func(p *Pool, _ *Entry) {
			p.Reserved(chainA, now)
			settle(p)
		},
		"a reorg and a batch": func(p *Pool, _ *Entry) {
			p.Replaced(chainA, 2)
			settle(p)
		},
		"a reorg of safe blocks": func(p *Pool, _ *Entry) {
			settle(p)
			p.Replaced(chainA, 1)
			p.Advance(now + 2*p.cfg.Retention)
		},
		"another block": func(p *Pool, _ *Entry) { p.Confirm(chainB, 1, nil) },
		"the same slot again": func(p *Pool, first *Entry) {
			p.Replaced(chainA, 1)
			p.Agreed(slotWith(first.Bundle, 1), nil)
		},
		"a later slot, and its results": func(p *Pool, first *Entry) {
			p.Agreed(slotWith(first.Bundle, 30), nil)
			p.Results(map[common.Hash]Ran{first.Transactions[0].Hash(): {GasUsed: 7, Status: 1}})
		},
		"a later slot that is replaced": func(p *Pool, first *Entry) {
			require.NoError(t, p.Done(first.Hash, executed(first, now+30, 30, "")))
			p.Replaced(chainA, 30)
			settle(p)
		},
	} {
		plain, p := newSavedPool(t, Config{}), newSavedPool(t, Config{MaxRecent: 8})
		plain.execute(16, 1)
		all := p.execute(16, 1)
		first, _ := p.Get(all[0])
		meanwhile(plain.Pool, first)

		dir := p.file + archiveSuffix
		require.NoError(t, os.Rename(dir, dir+".away"))
		meanwhile(p.Pool, first)
		require.ErrorIs(t, p.Save(p.file), os.ErrNotExist, name)
		require.NoError(t, os.Rename(dir+".away", dir))
		require.NoError(t, p.Save(p.file), name)
		require.Equal(t, plain.changes, p.changes, name)

		plain.save()
		plain.start(plain.cfg)
		p.start(p.cfg)
		require.Equal(t, plain.Stats(), p.Stats(), name)
		for _, hash := range all {
			require.Equal(t, must(plain.Status(hash)), must(p.Status(hash)), name)
		}
	}
}

func TestUnreadableBundlesAreWithheld(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 8})
	first, _ := p.Get(p.execute(16, 1)[0])
	tx, dir := first.Transactions[0].Hash(), p.file+archiveSuffix
	require.NoError(t, os.Rename(dir, dir+".away"))
	p.Replaced(chainA, 1)
	require.NotContains(t, p.Reserved(chainA, now), tx)
	require.True(t, p.Withholds(chainA, tx))
	require.False(t, p.Withholds(chainA, common.Hash{1}))
}
