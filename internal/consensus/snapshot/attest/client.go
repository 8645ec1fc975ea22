package attest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/version"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// Config of a Client.
type Config struct {
	Set     common.Hash // the ID of the set
	Network string      // its name
	P2P     *cmtcfg.P2PConfig
	NodeKey *p2p.NodeKey
	Peers   []string // nodeID@host:port
	// Patience is how long a peer may take for one answer.
	Patience time.Duration
	Clock    clock.Clock
}

// Client asks peers, under the identity of a node that does not run. It listens on no port, and has no
// other channel. Its methods must not be called concurrently.
type Client struct {
	p2p.BaseReactor

	cfg       Config
	transport *p2p.MultiplexTransport
	sw        *p2p.Switch
	peers     []*peer
	members   Members // whose signatures count, once Agree has found them

	mu      sync.Mutex
	waiting map[call]chan *answer
}

type peer struct {
	address string
	dialing sync.Mutex
	cost    time.Duration // of the last content that it was asked for
}

type call struct {
	peer  p2p.ID
	nonce [16]byte
}

// reply is a peer's answer with its signer, or why there is none.
type reply struct {
	*answer
	peer   *peer
	signer common.Address
	err    error
}

// NewClient makes a client. It dials a peer whenever it has a question and no connection.
func NewClient(cfg Config) (*Client, error) {
	c := &Client{cfg: cfg, waiting: map[call]chan *answer{}}
	c.BaseReactor = *p2p.NewBaseReactor(ReactorName, c)
	for _, address := range cfg.Peers {
		c.peers = append(c.peers, &peer{address: address})
	}
	c.sw, c.transport = newSwitch(&cfg, c)
	return c, c.sw.Start()
}

func newSwitch(cfg *Config, r p2p.Reactor) (*p2p.Switch, *p2p.MultiplexTransport) {
	info := p2p.DefaultNodeInfo{
		ProtocolVersion: p2p.NewProtocolVersion(version.P2PProtocol, version.BlockProtocol, 0),
		DefaultNodeID:   cfg.NodeKey.ID(),
		ListenAddr:      "127.0.0.1:0", // the handshake requires one
		Network:         cfg.Network,
		Channels:        []byte{r.GetChannels()[0].ID},
		Moniker:         "snapshot",
	}
	transport := p2p.NewMultiplexTransport(info, *cfg.NodeKey, p2p.MConnConfig(cfg.P2P))
	sw := p2p.NewSwitch(cfg.P2P, transport)
	sw.SetNodeInfo(info)
	sw.SetNodeKey(cfg.NodeKey)
	sw.AddReactor(ReactorName, r)
	return sw, transport
}

// Close ends the connections.
func (c *Client) Close() error { return errors.Join(c.sw.Stop(), c.transport.Close()) }

// GetChannels implements p2p.Reactor.
func (c *Client) GetChannels() []*p2p.ChannelDescriptor { return channels(maxAnswer) }

// Receive implements p2p.Reactor. It drops what nobody waits for.
func (c *Client) Receive(e p2p.Envelope) {
	m, err := decode(e)
	if err != nil {
		c.sw.StopPeerForError(e.Src, err)
		return
	}
	if m.Answer == nil { // a node polls its peers
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.waiting[call{e.Src.ID(), m.Nonce}] <- m.Answer:
	default:
	}
}

func (c *Client) errClosed() error {
	return fmt.Errorf("it closed the connection: node %s must be among its peers, and must not run", c.cfg.NodeKey.ID())
}

func (c *Client) connect(p *peer) (p2p.Peer, error) {
	if !p.dialing.TryLock() {
		return nil, errors.New("it has not accepted the connection yet")
	}
	defer p.dialing.Unlock()
	addr, err := p2p.NewNetAddressString(p.address)
	if err != nil {
		return nil, err
	}
	if !c.sw.Peers().Has(addr.ID) {
		err = c.sw.DialPeerWithAddress(addr)
	}
	if rejected, ok := errors.AsType[p2p.ErrRejected](err); ok && rejected.IsIncompatible() {
		return nil, fmt.Errorf("it is of another set, or runs an earlier release: %w", err)
	}
	if err != nil {
		return nil, err
	}
	conn := c.sw.Peers().Get(addr.ID)
	if conn == nil {
		return nil, c.errClosed()
	}
	return conn, nil
}

// exchange sends a question and waits for its answer.
func (c *Client) exchange(ctx context.Context, p *peer, m *message) (*answer, error) {
	conn, err := c.connect(p)
	if err != nil {
		return nil, err
	}
	id := call{conn.ID(), m.Nonce}
	answered := make(chan *answer, 1)
	c.mu.Lock()
	c.waiting[id] = answered
	// At the peer, a question that was given up must not replace a later one.
	sent := ctx.Err() == nil && conn.TrySend(m.envelope())
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiting, id)
	}()
	if !sent {
		return nil, c.errClosed()
	}
	timer := c.cfg.Clock.NewTimer(c.cfg.Patience)
	defer timer.Stop()
	select {
	case a := <-answered:
		return a, nil
	case <-conn.Quit():
		return nil, c.errClosed()
	case <-timer.Ch():
		return nil, fmt.Errorf("no answer within %s", c.cfg.Patience)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) ask(ctx context.Context, p *peer, q Question, full bool) reply {
	m := &message{Question: q, Full: full}
	_, _ = rand.Read(m.Nonce[:]) // it never fails
	a, err := c.exchange(ctx, p, m)
	if err != nil {
		return reply{peer: p, err: err}
	}
	if a.Refusal != "" {
		return reply{peer: p, err: fmt.Errorf("it refuses: %.200q", a.Refusal)}
	}
	m.Answer = a
	key, err := crypto.SigToPub(crypto.Keccak256(m.signed(c.cfg.Set)), a.Signature)
	if err != nil {
		return reply{peer: p, err: errors.New("no operator key has signed its answer")}
	}
	return reply{answer: a, peer: p, signer: crypto.PubkeyToAddress(*key)}
}

// askAll returns a channel on which each peer's reply arrives.
func (c *Client) askAll(ctx context.Context, q Question, full bool) <-chan reply {
	replies := make(chan reply, len(c.peers))
	for _, p := range c.peers {
		go func() { replies <- c.ask(ctx, p, q, full) }()
	}
	return replies
}

// Said is what one peer has answered, or why it has not.
type Said struct {
	Peer    string
	Signer  common.Address
	Content []byte
	Err     error
}

// AskEach asks every peer a question to which each has its own answer. The digest is the hash of the content.
func (c *Client) AskEach(ctx context.Context, q Question) []Said {
	replies := c.askAll(ctx, q, true)
	said := make([]Said, len(c.peers))
	for range c.peers {
		r := <-replies
		s := Said{Peer: r.peer.address, Signer: r.signer, Err: r.err}
		switch {
		case r.err != nil:
		case crypto.Keccak256Hash(r.Content) != r.Digest.Hash:
			s.Err = errors.New("its answer is not the one that it has signed")
		default:
			s.Content = r.Content
		}
		said[slices.Index(c.peers, r.peer)] = s
	}
	return said
}
