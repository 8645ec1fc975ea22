package mempool

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p/enode"
	"github.com/stretchr/testify/require"
)

const chain = 901

var alice, bob = common.Address{0xa}, common.Address{0xb}

// clientKey is an enode URL without an address.
func clientKey(name string) string {
	key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte(name)))
	return fmt.Sprintf("enode://%x", crypto.FromECDSAPub(&key.PublicKey)[1:])
}

// node is a Sharing, and its client.
type node struct {
	*Sharing
	t       *testing.T
	name    string
	applied *Trust
}

func (n *node) Enode(context.Context) (string, error) {
	return clientKey(n.name) + "@127.0.0.1:30303", nil
}

func (n *node) Apply(_ context.Context, t Trust) error {
	n.applied = &t
	return nil
}

func open(t *testing.T, name, file string, local bool) *node {
	n := &node{t: t, name: name}
	chains := map[uint64]Chain{chain: {Client: func() Client { return n }, Local: local}}
	n.Sharing = Open(Config{Chains: chains, File: file, Log: log.NewLogger(log.DiscardHandler())})
	require.NoError(t, n.apply(t.Context(), chain, func() (Circle, bool) { return Circle{}, false }))
	require.Nil(t, n.applied, "a node that is behind leaves its client alone")
	return n
}

func newNode(t *testing.T, name string) *node {
	return open(t, name, filepath.Join(t.TempDir(), "peers"), true)
}

// hears has a node name the client whose key is made from a name.
func (n *node) hears(id string, operator common.Address, client string) {
	require.NoError(n.t, n.Take(id, operator, newNode(n.t, client).Own()))
}

func (n *node) trust(c Circle) Trust {
	require.NoError(n.t, n.apply(n.t.Context(), chain, func() (Circle, bool) { return c, true }))
	return *n.applied
}

func circle(operators ...common.Address) Circle {
	return Circle{Operators: operators, Peers: map[string]Peer{"a": {Host: "a.example"}, "b": {Host: "::2"}}}
}

func TestTrustFollowsTheSet(t *testing.T) {
	n := newNode(t, "own")
	a, b := clientKey("a")+"@a.example:30303", clientKey("b")+"@[::2]:30303"
	n.hears("a", alice, "a")
	require.Equal(t, Trust{Operators: []string{a}}, n.trust(circle(alice, bob)), "Bob may run an earlier release, and need the settings")
	require.Equal(t, Trust{Operators: []string{a}, Complete: true}, n.trust(circle(alice)), "also if Bob is removed without ever naming his client")
	n.hears("b", bob, "b")
	require.Equal(t, Trust{Operators: []string{a, b}, Complete: true}, n.trust(circle(alice, bob)))

	require.NoError(t, n.Take("b", bob, Open(Config{}).Own()))
	n = open(t, "own", n.cfg.File, true)
	require.Equal(t, Trust{Operators: []string{a, b}, Complete: true}, n.trust(circle(alice, bob)), "after restarts of either node")
	require.Equal(t, Trust{Operators: []string{a}, Former: []string{clientKey("b")}}, n.trust(circle(alice, common.Address{0xc})))

	unlisted := circle(alice, bob)
	delete(unlisted.Peers, "b")
	require.Equal(t, []string{clientKey("b")}, n.trust(unlisted).Former, "a node or a sentry that its operator has replaced")
}

func TestTrustBehindSentries(t *testing.T) {
	hidden := newNode(t, "own")
	c := Circle{Operators: []common.Address{alice}, Peers: map[string]Peer{"s": {Host: "s", Sentry: true}, "t": {Host: "t", Sentry: true}}}
	hidden.hears("s", common.Address{}, "s")
	require.Equal(t, Trust{Operators: []string{clientKey("s") + "@s:30303"}}, hidden.trust(c))
	hidden.hears("t", common.Address{}, "t")
	require.True(t, hidden.trust(c).Complete, "it hears of no operator")

	sentry := newNode(t, "s")
	require.NoError(t, sentry.Take("own", common.Address{}, hidden.Own()))
	require.Equal(t, []string{clientKey("own")}, sentry.trust(Circle{Peers: map[string]Peer{"own": {Guarded: true}}}).Operators)
}

func TestNoOperatorTakesAnothersKey(t *testing.T) {
	n := newNode(t, "own")
	n.hears("b", bob, "b")
	n.hears("a", alice, "a")
	n.hears("b", bob, "a")
	want := Trust{Operators: []string{clientKey("a") + "@a.example:30303"}, Complete: true}
	require.Equal(t, want, n.trust(circle(alice, bob)))
	require.Equal(t, want, n.trust(circle(alice)))
}

func TestClientOnAnotherMachineHasNoAddress(t *testing.T) {
	n := newNode(t, "own")
	require.NoError(t, n.Take("a", alice, open(t, "a", filepath.Join(t.TempDir(), "peers"), false).Own()))
	require.Equal(t, []string{clientKey("a")}, n.trust(circle(alice)).Operators)
}

func TestFormerClientsAreBounded(t *testing.T) {
	n := newNode(t, "own")
	n.hears("a", alice, "a")
	for i := range maxFormer + 1 {
		n.hears(fmt.Sprint(i), bob, fmt.Sprint(i))
	}
	trust := n.trust(circle(alice))
	require.Len(t, trust.Operators, 1)
	require.Len(t, trust.Former, maxFormer)
	require.NotContains(t, trust.Former, clientKey("0"))
}

// Whatever a peer sends, a registry names as its host, or a disk does to the file, the client gets URLs that it can read.
func TestDamageGivesNoBadURL(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	damaged := func(whole []byte) []byte {
		data := append([]byte{}, whole...)
		data[random.IntN(len(data))] = byte(random.Uint32())
		return data
	}
	n, message := newNode(t, "own"), newNode(t, "a").Own()
	n.hears("a", alice, "a")
	n.trust(circle(alice))
	file, err := os.ReadFile(n.cfg.File)
	require.NoError(t, err)
	seen := 0
	for range 200 {
		require.NoError(t, os.WriteFile(n.cfg.File, damaged(file), 0o600))
		n = open(t, "own", n.cfg.File, true)
		_ = n.Take("b", bob, damaged(message))
		host := Peer{Host: string(damaged([]byte("a.b")))}
		trust := n.peers[chain].trust(Circle{Operators: []common.Address{alice, bob}, Peers: map[string]Peer{"a": host, "b": host}})
		for _, url := range append(trust.Operators, trust.Former...) {
			_, err := enode.ParseV4(url)
			require.NoError(t, err, url)
			seen++
		}
	}
	require.Positive(t, seen)
}
