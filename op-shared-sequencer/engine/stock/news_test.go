package stock

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// onceInABlock has filters like op-reth's.
type onceInABlock struct {
	filters   map[string]*pendingFilter
	installed int
	block     int
	fetched   []common.Hash
	onRead    func()
}

type pendingFilter struct {
	bodies bool
	from   int // the first block in which it answers
	txs    types.Transactions
}

func (c *onceInABlock) NewPendingTransactionFilter(bodies *bool) string {
	c.installed++
	id := strconv.Itoa(c.installed)
	c.filters[id] = &pendingFilter{bodies: bodies != nil && *bodies}
	return id
}

func (c *onceInABlock) UninstallFilter(id string) { delete(c.filters, id) }

func (c *onceInABlock) GetFilterChanges(id string) (out []any, err error) {
	c.onRead()
	f := c.filters[id]
	if f == nil {
		return nil, rpc.ErrSubscriptionNotFound
	}
	if f.from > c.block {
		return nil, nil
	}
	for _, tx := range f.txs {
		if f.bodies {
			out = append(out, tx)
		} else {
			out = append(out, tx.Hash())
		}
	}
	f.from, f.txs = c.block+1, nil
	return out, nil
}

func (c *onceInABlock) GetTransactionByHash(hash common.Hash) { c.fetched = append(c.fetched, hash) }

type newsTest struct {
	*mirrorTest
	client *onceInABlock
	engine *Engine
}

func newNewsTest(t *testing.T) *newsTest {
	n := &newsTest{mirrorTest: newMirrorTest(), client: &onceInABlock{filters: map[string]*pendingFilter{}, onRead: func() {}}}
	server := rpc.NewServer()
	require.NoError(t, server.RegisterName("eth", n.client))
	t.Cleanup(server.Stop)
	public := rpc.DialInProc(server)
	t.Cleanup(public.Close)
	n.engine = &Engine{log: testflags.Log(t), public: public, mirror: n.mirror, news: newNews(), unread: newUnread()}
	_, err := n.engine.poll(t.Context())
	require.ErrorContains(t, err, "no filters yet")
	n.poll(t)
	return n
}

func (n *newsTest) poll(t *testing.T) {
	t.Helper()
	_, err := n.engine.poll(t.Context())
	require.NoError(t, err)
}

func (n *newsTest) announce(txs types.Transactions) common.Hash {
	for _, f := range n.client.filters {
		f.txs = append(f.txs, txs...)
	}
	return txs[0].Hash()
}

// The content is asked for after a poll, but the client answers it first.
func TestNewsOutlastOlderContent(t *testing.T) {
	n := newNewsTest(t)
	var asked uint64
	n.client.onRead = func() { asked = n.mark() }
	tx := n.announce(n.tx(0, 1))
	n.poll(t)
	n.keepOnly(nil, asked)
	require.True(t, n.Has(tx))
}

func TestMinedNewsAreNotAskedFor(t *testing.T) {
	n := newNewsTest(t)
	tx := n.announce(n.tx(0, 1))
	n.poll(t)
	require.True(t, n.Has(tx))
	n.client.block++
	n.keepOnly(nil, n.mark())
	n.poll(t)
	require.Empty(t, n.client.fetched)
}

func TestStragglersAfterRestart(t *testing.T) {
	n := newNewsTest(t)
	clear(n.client.filters)
	_, err := n.engine.poll(t.Context())
	require.Error(t, err)
	n.poll(t)
	straggler := n.tx(0, 1)
	n.client.filters[n.engine.news.stragglers.filter].txs = straggler
	n.poll(t)
	require.Equal(t, []common.Hash{straggler[0].Hash()}, n.client.fetched)
}
