package handover_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/handovertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// pair is a first operator and a peer that stands by, with real disks and connections.
type pair struct {
	first, peer handover.Node
	address     string // the peer's
}

func newPair(t *testing.T) *pair {
	set, first, peer := &operators.Genesis{Set: "ours"}, handovertest.NewIdentity(t), handovertest.NewIdentity(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &pair{address: peer.NodeID() + "@" + l.Addr().String()}
	p.peer = handover.Node{Dir: handover.Dir(t.TempDir()), Set: set, First: first.NodeID(), Caller: peer}
	p.first = handover.Node{
		Dir: handover.Dir(t.TempDir()), Past: handover.SequencedAlone, Set: set, First: first.NodeID(), Caller: first,
		Peers: func() ([]string, error) { return []string{p.address}, nil }, Timeout: time.Hour,
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		peer.Serve(t.Context(), l, func(_ context.Context, q handover.Question) handover.Greeting {
			g, err := new(handover.Standby).Answer(p.peer, q, handover.Greeting{Set: set.ID()})
			if err != nil {
				return handover.Greeting{Problem: "its disk has failed"}
			}
			return g
		})
	})
	t.Cleanup(serving.Wait)
	return p
}

// mayJoin tries that in a new process of the peer.
func (p *pair) mayJoin(t *testing.T) error {
	return new(handover.Standby).Join(t.Context(), p.peer, nil)
}

// storedByRelease leaves the files of v0.1.6, in the middle of a hand-over.
func (p *pair) storedByRelease(t *testing.T) {
	store := func(n handover.Node, name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(string(n.Dir), name), []byte(text), 0o600))
	}
	store(p.first, "handover-stop.json", `{"id":"A"}`)
	store(p.first, "handover-last.json", `{"id":"A","blocks":{}}`)
	store(p.peer, "handover-received.json", fmt.Sprintf(`{"set":%q,"blocks":{}}`, p.peer.Set.ID()))
}

func TestHandOverOfTheReleaseIsValidUntilItIsAbandoned(t *testing.T) {
	p := newPair(t)
	p.storedByRelease(t)
	require.NoError(t, p.mayJoin(t))
	require.NoError(t, p.first.Abandon(t.Context(), false))
	require.ErrorContains(t, p.mayJoin(t), "is void")
}

func TestOnlyTheFirstOperatorVoids(t *testing.T) {
	p := newPair(t)
	p.storedByRelease(t)
	replies := handovertest.NewIdentity(t).Void(t.Context(), p.peer.Set, []string{p.address})
	require.ErrorContains(t, replies[0].Err, "its first operator is node "+p.peer.First)
	require.NoError(t, p.mayJoin(t))
}

func TestAbandonNeedsEveryVoid(t *testing.T) {
	for want, peer := range map[string]func(*pair) string{
		"refused":            func(*pair) string { return handovertest.Dead(t, common.Address{1}.Hex()[2:]) },
		"has joined the set": func(*pair) string { return handovertest.Running(t, "ours") },
		"needs an upgrade": func(p *pair) string {
			return handovertest.StandingBy(t, func(string) handover.Greeting { return handover.Greeting{Set: p.peer.Set.ID()} })
		},
		"its disk has failed": func(p *pair) string {
			require.NoError(t, os.MkdirAll(filepath.Join(string(p.peer.Dir), "handover-id.json.part", "in the way"), 0o700))
			return p.address
		},
	} {
		p := newPair(t)
		p.storedByRelease(t)
		peers := []string{peer(p)}
		p.first.Peers = func() ([]string, error) { return peers, nil }
		require.ErrorContains(t, p.first.Abandon(t.Context(), false), want)
		stopped, err := p.first.Dir.StopRequested()
		require.NoError(t, err)
		require.True(t, stopped, want)
	}
}
