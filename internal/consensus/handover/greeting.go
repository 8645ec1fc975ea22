package handover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	p2pproto "github.com/cometbft/cometbft/proto/tendermint/p2p"
	"github.com/ethereum/go-ethereum/common"
	"golang.org/x/net/netutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// A node that stands by answers CometBFT's handshake, which proves both node keys. In place of a set's name, its node info has
// standbyNetwork, and its moniker is the Greeting. So one question tells it from a node that runs the set.
// The caller then hangs up, or sends a node info with voidNetwork and gets a second Greeting.
const (
	standbyNetwork = "(stands by for a hand-over)"
	voidNetwork    = "(asks to void every hand-over)"
)

const (
	maxGreeting = 64 << 10
	// A caller has greetTime, and maxCallers are served at once.
	greetTime  = 5 * time.Second
	maxCallers = 128
)

// Greeting is what a node that stands by says of itself.
type Greeting struct {
	// Problem is set if it has nothing else to say.
	Problem string `json:"problem,omitempty"`

	Set          common.Hash            `json:"set"`
	Operator     common.Address         `json:"operator,omitzero"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey,omitzero"`
	Announcement []byte                 `json:"announcement"` // an encoded protocol.Announcement
	Heads        Blocks                 `json:"heads"`
	Received     bool                   `json:"received"` // it has a Handover; v0.1.6 abandons none without asking that

	Voids bool   `json:"voids,omitempty"` // it can void, which v0.1.6 cannot
	ID    string `json:"id,omitempty"`    // of the only hand-over that is not void
	Joins bool   `json:"joins,omitempty"` // it has decided to join, and is about to restart
}

// Question is what a caller wants of a node that stands by.
type Question struct {
	Caller string // its node ID
	Void   bool   // void every hand-over so far, before the answer
}

// Identity is a node's key for its consensus port.
type Identity struct{ key *p2p.NodeKey }

// ReadIdentity reads it from a consensus directory.
func ReadIdentity(dir string) (Identity, error) {
	key, err := signing.ReadNodeKey(dir)
	return Identity{key}, err
}

// NodeID is the name under which peers list the node.
func (i Identity) NodeID() string { return string(i.key.ID()) }

// secure also returns the other side's node ID. The connection closes when ctx ends.
func (i Identity) secure(ctx context.Context, c net.Conn) (net.Conn, string, error) {
	context.AfterFunc(ctx, func() { _ = c.Close() })
	secret, err := conn.MakeSecretConnection(c, i.key.PrivKey)
	if err != nil {
		return nil, "", err
	}
	return secret, string(p2p.PubKeyToID(secret.RemotePubKey())), nil
}

// Serve greets callers until ctx ends, and then closes the listener.
func (i Identity) Serve(ctx context.Context, l net.Listener, greet func(context.Context, Question) Greeting) {
	l = netutil.LimitListener(l, maxCallers)
	defer l.Close()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var callers sync.WaitGroup
	defer callers.Wait()
	for ctx.Err() == nil {
		c, err := l.Accept()
		if err != nil { // it is closed, or the process is out of files for now
			time.Sleep(PollInterval)
			continue
		}
		callers.Go(func() { _ = i.greet(ctx, c, greet) }) // a caller reports its own failures
	}
}

func (i Identity) greet(ctx context.Context, c net.Conn, greet func(context.Context, Question) Greeting) error {
	ctx, hangUp := context.WithTimeout(ctx, greetTime)
	defer hangUp()
	c, caller, err := i.secure(ctx, c)
	if err != nil {
		return err
	}
	if err := i.send(c, greet(ctx, Question{Caller: caller})); err != nil {
		return err
	}
	info, err := readInfo(c)
	if err != nil || info.Network != voidNetwork {
		return err
	}
	return i.send(c, greet(ctx, Question{Caller: caller, Void: true}))
}

func (i Identity) send(c net.Conn, g Greeting) error {
	text, err := json.Marshal(g)
	if err != nil {
		return err
	}
	_, err = protoio.NewDelimitedWriter(c).WriteMsg(&p2pproto.DefaultNodeInfo{DefaultNodeID: i.NodeID(), Network: standbyNetwork, Moniker: string(text)})
	return err
}

func readInfo(c net.Conn) (*p2pproto.DefaultNodeInfo, error) {
	info := new(p2pproto.DefaultNodeInfo)
	_, err := protoio.NewDelimitedReader(c, maxGreeting).ReadMsg(info)
	return info, err
}

// Reply is a peer's answer to Ask or Void. Exactly one of Greeting, RunsSet and Err is set.
type Reply struct {
	Peer     string // <node ID>@<host>:<port>
	Greeting *Greeting
	RunsSet  bool
	Err      error
}

// Ask asks peers at once, each until ctx ends. The replies have their order.
func (i Identity) Ask(ctx context.Context, set *operators.Genesis, peers []string) []Reply {
	return i.askAll(ctx, set, peers, false)
}

// Void is Ask, and has the peers void every hand-over so far. Those whose reply has a Greeting have recorded that.
func (i Identity) Void(ctx context.Context, set *operators.Genesis, peers []string) []Reply {
	return i.askAll(ctx, set, peers, true)
}

func (i Identity) askAll(ctx context.Context, set *operators.Genesis, peers []string, void bool) []Reply {
	replies := make([]Reply, len(peers))
	var asking sync.WaitGroup
	for n, peer := range peers {
		asking.Go(func() {
			replies[n] = i.ask(ctx, set, peer, void)
			if replies[n].Err != nil && ctx.Err() != nil {
				replies[n].Err = errors.New("it has not answered in time")
			}
			replies[n].Peer = peer
		})
	}
	asking.Wait()
	return replies
}

// SetRuns says whether a peer is a part of the set already.
func SetRuns(replies []Reply) bool {
	return slices.ContainsFunc(replies, func(r Reply) bool { return r.RunsSet })
}

func (i Identity) ask(ctx context.Context, set *operators.Genesis, peer string, void bool) Reply {
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	c, err := i.dial(ctx, peer)
	if err != nil {
		return Reply{Err: err}
	}
	reply := readReply(c, set)
	if !void || reply.Greeting == nil {
		return reply
	}
	if !reply.Greeting.Voids {
		return Reply{Err: errors.New("its op-node cannot void a hand-over, and needs an upgrade")}
	}
	if _, err := protoio.NewDelimitedWriter(c).WriteMsg(&p2pproto.DefaultNodeInfo{Network: voidNetwork}); err != nil {
		return Reply{Err: err}
	}
	return readReply(c, set)
}

func readReply(c net.Conn, set *operators.Genesis) Reply {
	info, err := readInfo(c)
	switch {
	case err != nil:
		return Reply{Err: err}
	case info.Network == set.Set:
		return Reply{RunsSet: true}
	case info.Network != standbyNetwork:
		return Reply{Err: fmt.Errorf("it runs another set, %.100q", info.Network)}
	}
	g := new(Greeting)
	if err := json.Unmarshal([]byte(info.Moniker), g); err != nil {
		return Reply{Err: fmt.Errorf("its answer cannot be read: %w", err)}
	}
	return g.reply(set)
}

func (g *Greeting) reply(set *operators.Genesis) Reply {
	switch {
	case g.Problem != "":
		return Reply{Err: fmt.Errorf("it says %.300q", g.Problem)}
	case g.Set != set.ID():
		return Reply{Err: fmt.Errorf("its set has the ID %s, and this node's %s: all nodes need the same genesis file", g.Set, set.ID())}
	case g.Joins:
		return Reply{RunsSet: true}
	}
	return Reply{Greeting: g}
}

// dial returns a connection that closes when ctx ends.
func (i Identity) dial(ctx context.Context, peer string) (net.Conn, error) {
	id, address, err := gossip.SplitPeer(peer)
	if err != nil {
		return nil, err
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c, answering, err := i.secure(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("no op-node answers at its port: %w", err)
	}
	if answering != string(id) {
		return nil, fmt.Errorf("node %s answers at its port: ask its operator for the present card", answering)
	}
	return c, nil
}
