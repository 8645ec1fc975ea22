package attest

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"net"
	"testing"
	"time"

	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

var quiet = log.NewLogger(log.DiscardHandler())

// named returns an operator of power 1 for each letter.
func named(letters string) (ms Members) {
	for _, l := range []byte(letters) {
		ms = append(ms, Member{common.Address{l}, 1})
	}
	return ms
}

func TestWhoIsTrusted(t *testing.T) {
	type says map[string]string // signers, and the operators that they name
	for name, c := range map[string]struct {
		says         says
		pinned, want string
		err          error
	}{
		"two of four":                 {says: says{"ab": "abcd"}, want: "abcd"},
		"one of four":                 {says: says{"a": "abcd"}, err: ErrTooFew},
		"exactly a third":             {says: says{"ab": "abcdef"}, err: ErrTooFew},
		"strangers add no power":      {says: says{"axyz": "abcd"}, err: ErrTooFew},
		"one liar does not block":     {says: says{"ab": "abcd", "c": "c"}, want: "abcd"},
		"one liar invents a set":      {says: says{"cxy": "cxy"}, err: ErrUntrusted},
		"half of the set is new":      {says: says{"abx": "abxy"}, want: "abxy"},
		"most of the set is new":      {says: says{"axy": "axyz"}, err: ErrUntrusted},
		"those who left deny it":      {says: says{"ab": "abcd", "cxy": "cdxy"}, err: ErrUntrusted},
		"a person decides":            {says: says{"ab": "abcd", "xy": "cdxy"}, pinned: "cdxy", want: "cdxy"},
		"a pin rules out known ones":  {says: says{"abc": "abcd"}, pinned: "cdxy", err: ErrUntrusted},
		"a pin still needs its third": {says: says{"x": "cdxy"}, pinned: "cdxy", err: ErrTooFew},
	} {
		t.Run(name, func(t *testing.T) {
			trust := Trust{Known: named("abcd")}
			if c.pinned != "" {
				trust.Pinned = named(c.pinned).Hash()
			}
			offers := map[common.Address]*Offer{}
			for signers, members := range c.says {
				for _, signer := range named(signers) {
					offers[signer.Address] = &Offer{Members: named(members)}
				}
			}
			got, err := trust.choose(offers)
			require.ErrorIs(t, err, c.err)
			if err == nil {
				require.Equal(t, named(c.want), got.Members)
			}
		})
	}
}

func TestHeightsOfALiar(t *testing.T) {
	ms := named("abcd")
	for lie, want := range map[uint64]*Offer{0: {ms, 10, 100}, 1 << 60: {ms, 11, 101}} {
		got, err := (&Trust{Known: ms}).choose(map[common.Address]*Offer{{'a'}: {ms, 10, 100}, {'b'}: {ms, 11, 101}, {'c'}: {ms, lie, lie}})
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// hasty is a clock without pauses.
type hasty struct{ clock.Clock }

func (hasty) SleepCtx(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func testConfig() Config {
	return Config{
		Network: "test", P2P: cmtcfg.TestP2PConfig(), NodeKey: &p2p.NodeKey{PrivKey: ed25519.GenPrivKey()},
		Patience: time.Minute, Clock: hasty{clock.SystemClock},
	}
}

// behaviour changes a peer's answer before it is sent, and may sign it again.
type behaviour func(m *message, sign func()) (send bool)

// scripted is a peer whose honest answer is "truth".
type scripted struct {
	p2p.BaseReactor
	channel byte
	key     *ecdsa.PrivateKey
	behave  behaviour
}

func (s *scripted) GetChannels() []*p2p.ChannelDescriptor {
	list := channels(maxNodeMessage)
	list[0].ID = s.channel
	return list
}

func (s *scripted) Receive(e p2p.Envelope) {
	m, _ := decode(e)
	m.Answer = stating("truth")
	sign := func() { m.Answer.Signature, _ = crypto.Sign(crypto.Keccak256(m.signed(common.Hash{})), s.key) }
	sign()
	if s.behave(m, sign) {
		e.Src.Send(m.envelope())
	}
}

func stating(text string) *answer {
	return &answer{Digest: Digest{crypto.Keccak256Hash([]byte(text)), uint64(len(text))}, Content: []byte(text)}
}

func (s *scripted) listen(t *testing.T) string {
	cfg := testConfig()
	s.BaseReactor = *p2p.NewBaseReactor("scripted", s)
	sw, transport := newSwitch(&cfg, s)
	var addr *p2p.NetAddress
	for addr == nil || transport.Listen(*addr) != nil { // another process may take the port first
		free, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		addr = p2p.NewNetAddress(cfg.NodeKey.ID(), free.Addr())
		free.Close()
	}
	require.NoError(t, sw.Start())
	t.Cleanup(func() { require.NoError(t, errors.Join(sw.Stop(), transport.Close())) })
	return addr.String()
}

func TestBadPeers(t *testing.T) {
	var keys []*ecdsa.PrivateKey
	var members Members
	for range 4 {
		key, _ := crypto.GenerateKey()
		keys = append(keys, key)
		members = append(members, Member{crypto.PubkeyToAddress(key.PublicKey), 1})
	}
	get := func(t *testing.T, patience time.Duration, peers ...string) (got string, _ error) {
		cfg := testConfig()
		cfg.Peers = peers
		cfg.Patience = patience
		c, err := NewClient(cfg)
		require.NoError(t, err)
		defer c.Close()
		c.members = members
		err = c.Get(t.Context(), Question{From: 1}, func(hash common.Hash, content []byte) error {
			require.LessOrEqual(t, len(content), len("truth"), "more than is attested gets parsed")
			if crypto.Keccak256Hash(content) != hash {
				return errors.New("other content")
			}
			got = string(content)
			return nil
		})
		return got, err
	}
	honest := func(*message, func()) bool { return true }
	peer := func(key int, b behaviour) *scripted { return &scripted{channel: channel, key: keys[key], behave: b} }
	first := peer(0, honest).listen(t)
	second := peer(1, honest).listen(t)
	for name, c := range map[string]struct {
		peer *scripted
		err  string // with only one honest peer beside it; empty: its signature counts
	}{
		"lies":                     {peer(2, func(m *message, sign func()) bool { m.Answer = stating("lie"); sign(); return true }), "attests"},
		"truncates":                {peer(2, func(m *message, _ func()) bool { m.Answer.Content = []byte("tru"); return true }), ""},
		"pads":                     {peer(2, func(m *message, _ func()) bool { m.Answer.Content = make([]byte, 1<<16); return true }), ""},
		"refuses":                  {peer(2, func(m *message, _ func()) bool { m.Answer.Refusal = "no\x1b"; return true }), `refuses: "no\x1b"`},
		"has no key":               {peer(2, func(m *message, _ func()) bool { m.Answer.Signature = nil; return true }), "no operator key"},
		"answers another question": {peer(2, func(m *message, sign func()) bool { m.Question.From++; sign(); return true }), "attests"},
		"replays a signature":      {peer(2, func(m *message, sign func()) bool { m.Nonce[0]++; sign(); m.Nonce[0]--; return true }), "attests"},
		"relays the honest one":    {peer(0, honest), "attests"},
		"has an older version":     {&scripted{channel: 0x70}, "runs an earlier release"},
	} {
		t.Run(name, func(t *testing.T) {
			bad := c.peer.listen(t)
			got, err := get(t, time.Minute, bad, first, second)
			require.NoError(t, err)
			require.Equal(t, "truth", got)

			got, err = get(t, time.Minute, bad, first)
			if c.err == "" {
				require.NoError(t, err)
				require.Equal(t, "truth", got)
				return
			}
			require.ErrorIs(t, err, ErrTooFew)
			require.ErrorContains(t, err, c.err)
		})
	}
	t.Run("is silent", func(t *testing.T) {
		silent := peer(2, func(*message, func()) bool { return false }).listen(t)
		_, err := get(t, time.Hour, first, second, silent)
		require.NoError(t, err)
		_, err = get(t, 50*time.Millisecond, silent)
		require.ErrorContains(t, err, "no answer within")
	})
}

// counting is a peer that counts its answers.
type counting struct {
	p2p.Peer
	id      p2p.ID
	answers int
}

func (p *counting) ID() p2p.ID { return p.id }

func (p *counting) TrySend(p2p.Envelope) bool {
	p.answers++
	return true
}

// However many questions come, a server keeps its budget, and the peer that asks less has its turns.
func TestBudget(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		work  time.Duration
	}{"large answers": {bytes: bytesPerSecond / 10}, "slow answers": {work: 10 * time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := NewServer(common.Hash{}, nil, func(Question) (Digest, []byte, error) {
					time.Sleep(c.work)
					return Digest{}, make([]byte, c.bytes), nil
				}, clock.SystemClock, quiet)
				ctx, cancel := context.WithTimeout(t.Context(), 1950*time.Millisecond)
				defer cancel()
				ask := func(p *counting, every time.Duration) {
					for ctx.Err() == nil {
						e := (&message{Full: true}).envelope()
						e.Src = p
						s.Receive(e)
						clock.SystemClock.SleepCtx(ctx, every)
					}
				}
				greedy := &counting{id: "greedy"}
				modest := &counting{id: "modest"}
				go ask(greedy, time.Millisecond)
				go ask(modest, 500*time.Millisecond)
				s.Run(ctx)
				require.Equal(t, 4, modest.answers)
				require.Equal(t, 16, greedy.answers)
			})
		})
	}
}
