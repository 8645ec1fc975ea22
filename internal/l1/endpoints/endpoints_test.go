package endpoints

import (
	"context"
	"errors"
	"io"
	"math/big"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestSplit(t *testing.T) {
	for list, want := range map[string][]string{
		"":                                 {""},
		"/run/geth.ipc":                    {"/run/geth.ipc"},
		"https://u:p,q@a/k?x=1,2":          {"https://u:p,q@a/k?x=1,2"},
		" http://a?x=1,2 , WSS://b,ws://c": {"http://a?x=1,2", "WSS://b", "ws://c"},
	} {
		require.Equal(t, want, Split(list))
	}
	require.Equal(t, []string{"a:1", "b", "a:1 #3"}, Names([]string{"http://u:secret@a:1/secret", "wss://b?secret", "http://a:1/other"}))
}

type condition int

const (
	well condition = iota
	refuses
	hangs
	standsStill
	otherChain
	otherGenesis
	conditions
)

const l1ID, slot = 900, 12 * time.Second

// node is an L1 node that gets a block in each slot.
type node struct {
	name   string
	began  time.Time
	server *rpc.Server

	mu        sync.Mutex
	condition condition
	since     time.Time
}

func (n *node) set(c condition) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.condition = c
	n.since = time.Now()
}

func (n *node) is(c condition) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.condition == c
}

func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.is(hangs) {
		<-r.Context().Done()
	}
	if n.is(refuses) || r.Context().Err() != nil {
		return nil, errors.New("connection lost")
	}
	w := httptest.NewRecorder()
	n.server.ServeHTTP(w, r)
	return w.Result(), nil
}

func (n *node) ChainId() hexutil.Uint64 { //nolint:revive // the method's name in the RPC
	if n.is(otherChain) {
		return 1
	}
	return l1ID
}

func (n *node) BlockNumber() hexutil.Uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.condition == standsStill {
		return hexutil.Uint64(n.since.Sub(n.began) / slot)
	}
	return hexutil.Uint64(time.Since(n.began) / slot)
}

func header(number int64) *types.Header {
	return &types.Header{Number: big.NewInt(number), Difficulty: new(big.Int)}
}

func (n *node) GetBlockByNumber(number rpc.BlockNumber, _ bool) *types.Header {
	if number == rpc.LatestBlockNumber {
		return header(int64(n.BlockNumber()))
	}
	h := header(number.Int64())
	if n.is(otherGenesis) {
		h.Time = 1
	}
	return h
}

func (n *node) Name() string { return n.name }

type revert struct{}

func (revert) Error() string  { return "execution reverted" }
func (revert) ErrorCode() int { return 3 }
func (revert) ErrorData() any { return "0x1234" }

// Call succeeds only at the node that its data names.
func (n *node) Call(call struct{ Input hexutil.Bytes }, _ string) (hexutil.Bytes, error) {
	if string(call.Input) != n.name {
		return nil, revert{}
	}
	return call.Input, nil
}

func newNode(t *testing.T, name string, c condition) *node {
	n := &node{name: name, began: time.Now().Add(-100 * slot), server: rpc.NewServer(), condition: c}
	n.since = n.began
	require.NoError(t, n.server.RegisterName("eth", n))
	t.Cleanup(n.server.Stop)
	return n
}

// open opens nodes with the names a, b and so on.
func open(t *testing.T, at ...condition) (*L1, []*node) {
	cfg := L1Config{ChainID: big.NewInt(l1ID), Block: eth.BlockID{Hash: header(0).Hash()}, Poll: slot, Clock: clock.SystemClock}
	var nodes []*node
	for i, c := range at {
		nodes = append(nodes, newNode(t, string(rune('a'+i)), c))
		cfg.URLs = append(cfg.URLs, "http://"+nodes[i].name+"/secret")
	}
	cfg.Dial = func(ctx context.Context, url string) (*rpc.Client, error) {
		return rpc.DialOptions(ctx, url, rpc.WithHTTPClient(&http.Client{Transport: nodes[url[len("http://")]-'a']}))
	}
	l := OpenL1(cfg)
	t.Cleanup(l.Close)
	return l, nodes
}

func served(t *testing.T, l *L1) (name string, err error) {
	err = l.CallContext(t.Context(), &name, "eth_name")
	return name, err
}

// Whatever has happened to the endpoints, calls soon go to the first that is well, and never to another chain.
func TestFailover(t *testing.T) {
	for _, seed := range testflags.Seeds(20) {
		bubble.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewSource(seed))
			l, nodes := open(t, well, well, well)
			for range 10 {
				for _, n := range nodes { // a node is replaced only through a restart
					n.set(refuses)
				}
				time.Sleep(slot + probeTime)
				_, err := served(t, l)
				require.Error(t, err)
				require.NotContains(t, err.Error(), "secret")
				require.False(t, l.Answers(t.Context()))

				for _, n := range nodes {
					n.set(condition(rng.Intn(int(conditions))))
				}
				nodes[rng.Intn(len(nodes))].set(well)
				time.Sleep((maxLag + 3) * slot)
				want := ""
				for i, s := range l.States() {
					faults := map[condition]Fault{refuses: Away, hangs: Away, standsStill: Lags, otherChain: Foreign, otherGenesis: Foreign}
					if c := nodes[i].condition; faults[c] != Away || s.Fault != Foreign { // it counts as foreign until it says otherwise
						require.Equal(t, faults[c], s.Fault, "seed %d", seed)
					}
					if want == "" && nodes[i].is(well) {
						want = s.Name
					}
				}
				begin := time.Now()
				name, err := served(t, l)
				require.NoError(t, err)
				require.Equal(t, want, name, "seed %d", seed)
				require.Zero(t, time.Since(begin))
				require.Equal(t, "http://"+want+"/secret", l.URL(t.Context()))
			}
		})
	}
}

func TestCallFailsOverAtOnce(t *testing.T) {
	for _, c := range []condition{refuses, hangs} {
		bubble.Test(t, func(t *testing.T) {
			l, nodes := open(t, well, well)
			synctest.Wait()
			nodes[0].set(c)
			name, err := served(t, l)
			require.NoError(t, err)
			require.Equal(t, "b", name)
			batch := []rpc.BatchElem{{Method: "eth_name", Result: &name}, {Method: "eth_unknown"}}
			require.NoError(t, l.BatchCallContext(t.Context(), batch))
			require.NoError(t, batch[0].Error)
			require.Error(t, batch[1].Error)
		})
	}
}

func TestOnlyEndpointOfAnotherChain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l, _ := open(t, otherChain)
		_, err := served(t, l)
		require.ErrorIs(t, err, ErrNoEndpoint)
		require.Nil(t, l.Head())
	})
}

// The registry's readers get an answer that only a later endpoint has, and the data of a revert.
func TestClient(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l, _ := open(t, well, well)
		synctest.Wait()
		out, err := l.Client().CallContract(t.Context(), ethereum.CallMsg{Data: []byte("b")}, nil)
		require.NoError(t, err)
		require.Equal(t, "b", string(out))
		_, err = l.Client().CallContract(t.Context(), ethereum.CallMsg{Data: []byte("c")}, nil)
		reverted, ok := errors.AsType[rpc.DataError](err)
		require.True(t, ok)
		require.Equal(t, "0x1234", reverted.ErrorData())
	})
}

// An endpoint with subscriptions needs no poll for a new head.
func TestAnnouncedHead(t *testing.T) {
	n, heads := newNode(t, "a", standsStill), announcer(make(chan *types.Header))
	require.NoError(t, n.server.RegisterName("eth", heads))
	server := httptest.NewServer(n.server.WebsocketHandler(nil))
	defer server.Close()
	l := OpenL1(L1Config{URLs: []string{"ws" + strings.TrimPrefix(server.URL, "http")}, Poll: time.Hour, Clock: clock.SystemClock})
	defer l.Close()
	require.True(t, l.Answers(t.Context()))
	n.set(well)
	heads <- header(100)
	for l.Head().Number.Uint64() < 100 {
		<-l.Heads()
	}
}

type announcer chan *types.Header

func (a announcer) NewHeads(ctx context.Context) (*rpc.Subscription, error) {
	notifier, _ := rpc.NotifierFromContext(ctx)
	sub := notifier.CreateSubscription()
	go func() { _ = notifier.Notify(sub.ID, <-a) }()
	return sub, nil
}

func TestBest(t *testing.T) {
	var urls []string
	for _, c := range []condition{standsStill, otherChain, well, well} {
		server := httptest.NewServer(newNode(t, "", c).server)
		defer server.Close()
		urls = append(urls, server.URL)
	}
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	require.Equal(t, urls[2], Best(t.Context(), broken.URL+","+strings.Join(urls, ",")))
}

// beacons are beacon nodes by their hosts. A standing one lacks the blob.
type beacons map[string]*node

func (b beacons) RoundTrip(r *http.Request) (*http.Response, error) {
	n := b[r.URL.Host]
	status, body := http.StatusOK, `{"data":{"genesis_time":"0","SECONDS_PER_SLOT":"12","DEPOSIT_CHAIN_ID":"900"}}`
	switch {
	case n.is(refuses):
		return nil, errors.New("connection lost")
	case n.is(otherChain):
		body = strings.Replace(body, "900", "1", 1)
	case !strings.Contains(r.URL.Path, "blobs"):
	case n.is(standsStill):
		status = http.StatusNotFound
	default:
		body = `{"data":["` + hexutil.Encode(new(eth.Blob)[:]) + `"]}`
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestBeaconFailover(t *testing.T) {
	commitment, err := new(eth.Blob).ComputeKZGCommitment()
	require.NoError(t, err)
	hashes := []common.Hash{eth.KZGToVersionedHash(commitment)}
	bubble.Test(t, func(t *testing.T) {
		nodes := beacons{"a": {condition: refuses}, "b": {condition: otherChain}, "c": {condition: standsStill}, "d": {}, "archive": {condition: refuses}}
		b := NewBeacon(BeaconConfig{
			URLs: Split("http://a/secret,http://b,http://c,http://d/secret"), Archives: []string{"http://archive/secret"}, ChainID: big.NewInt(l1ID),
			Clock: clock.SystemClock, Log: testflags.Log(t), Options: []client.BasicHTTPClientOption{client.WithTransport(nodes)},
		})
		go b.Run(t.Context())
		synctest.Wait()
		blobs := b.Blobs()
		get := func() error {
			_, err := blobs.GetBlobsByHash(t.Context(), 24, hashes)
			return err
		}
		require.NoError(t, get())
		require.Equal(t, []State{{"a", Away}, {"b", Foreign}, {"c", NoBlobs}, {"d", ""}}, b.States())

		nodes["d"].set(refuses)
		_, hasURL := errors.AsType[*url.Error](get())
		require.Error(t, get())
		require.False(t, hasURL)
		nodes["archive"].set(well)
		require.NoError(t, get())

		for _, n := range nodes {
			n.set(well)
		}
		time.Sleep(beaconPoll + time.Second)
		require.Equal(t, []State{{"a", ""}, {"b", ""}, {"c", ""}, {"d", ""}}, b.States(), "without a request of derivation")
	})
}
