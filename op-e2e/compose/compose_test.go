package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func TestPowers(t *testing.T) {
	for n := 1; n <= MaxOperators; n++ {
		powers := Powers(n)
		require.Len(t, powers, n)
		require.Equal(t, n >= 3, canMiss(powers, n-1), "%d operators without the last", n)
		for i := range n {
			require.Equal(t, n >= 4 || n == 3 && i == 2, canMiss(powers, i), "%d operators without %d", n, i+1)
		}
	}
	require.False(t, canMiss([]uint64{1, 1, 1}, 0), "two thirds is not more than two thirds")
	require.Contains(t, Tolerance(Powers(3)), "when operator 3 is down, not without another")
	require.Contains(t, Tolerance(Powers(4)), "when any one of them is down")
	require.Contains(t, Tolerance(Powers(2)), "all of them are needed")
	require.Contains(t, Tolerance(Powers(1)), "alone")
}

func valid() Config {
	return Config{Chains: 2, Operators: 3, BlockTime: 2, PortBase: DefaultPortBase, Project: "test", Tag: "dev", Monitoring: "/repo/ops"}
}

func TestConfigCheck(t *testing.T) {
	good := valid()
	require.NoError(t, good.Check())
	for want, change := range map[string]func(*Config){
		"0 chains: expected 1 to 16":     func(c *Config) { c.Chains = 0 },
		"17 chains: expected 1 to 16":    func(c *Config) { c.Chains = 17 },
		"0 operators: expected 1 to 16":  func(c *Config) { c.Operators = 0 },
		"17 operators: expected 1 to 16": func(c *Config) { c.Operators = 17 },
		"block time of 101 s":            func(c *Config) { c.BlockTime = 101 },
		"port base 80":                   func(c *Config) { c.PortBase = 80 },
		"port base 65500":                func(c *Config) { c.PortBase = 65500 },
		`project "No"`:                   func(c *Config) { c.Project = "No" },
		"not a path":                     func(c *Config) { c.Reth = "/usr/bin/op-reth" },
		`tag ""`:                         func(c *Config) { c.Tag = "" },
	} {
		c := valid()
		change(&c)
		require.ErrorContains(t, c.Check(), want)
	}
}

func testLayout(chains, operators int) *layout {
	cfg := valid()
	cfg.Chains, cfg.Operators = chains, operators
	return newLayout(cfg)
}

// testGenesis has two chains.
var testGenesis = sync.OnceValues(func() (*genesis.Output, error) {
	artifacts, err := genesis.FindArtifacts(".")
	if err != nil {
		return nil, err
	}
	gc := genesis.DevConfig(artifacts, 1_800_000_000)
	gc.Lean, gc.CacheDir = true, filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	return genesis.Build(context.Background(), gc)
})

// composed renders a layout in dir, as a new devnet or over the one that is there.
func composed(t *testing.T, l *layout, dir string) *file {
	t.Helper()
	g, err := testGenesis()
	require.NoError(t, err)
	if to := filepath.Join(dir, genesisDir); !exists(to) {
		require.NoError(t, g.Write(to))
	}
	_, err = l.render(t.Context(), dir)
	require.NoError(t, err)
	text := readFile(t, dir, composeFile)
	require.NotContains(t, text, dir, "a path of this machine")
	require.NotContains(t, text, "//127.0.0.1", "a container reaches no other one there")
	require.NotContains(t, text, ": 0x", "docker-compose would read a number")
	out := new(file)
	require.NoError(t, yaml.Unmarshal([]byte(text), out), text)
	return out
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(data)
}

func TestComposeReth(t *testing.T) {
	l := testLayout(2, 2)
	l.Reth = "example.org/op-reth:v2"
	p := composed(t, l, t.TempDir())
	client, node := p.Services[engineService(1, 902)], p.Services[nodeService(1)]
	require.Equal(t, l.Reth, client.Image)
	require.Subset(t, client.Command, []string{"node", "--chain=/config/genesis/l2-genesis-902.json", "--ws.port=8545", "--port=30303", "--rollup.interop-http=http://op1-node:8570"})
	require.Regexp(t, ` --trusted-peers=enode://\w{128}@`+engineService(2, 902)+`:30303 `, strings.Join(client.Command, " "))
	require.Contains(t, slices.Collect(maps.Values(node.Environment)), "901=ws://op1-geth-901:8545,902=ws://op1-geth-902:8545")
	require.Contains(t, client.Command, "--tx-propagation-policy=trusted")
	require.NotContains(t, strings.Join(client.Command, " "), "admin", "its RPC is published")
}

func TestOnlyAChainsBatcherThrottlesIt(t *testing.T) {
	l := testLayout(2, 2)
	l.Owned = nil
	p := composed(t, l, t.TempDir())
	addresses := p.Networks[netBatch].IPAM.Config[0]
	var allowed []string
	for _, id := range l.ChainIDs {
		batcher := p.Services[batcherService(id)]
		require.Equal(t, fmt.Sprintf("http://op1-batch:8574/%d,http://op2-batch:8574/%[1]d", id), batcher.Environment["OP_BATCHER_L2_ETH_RPC"])
		address := netip.MustParseAddr(batcher.Networks[netBatch].Address)
		require.True(t, netip.MustParsePrefix(addresses.Subnet).Contains(address))
		require.False(t, netip.MustParsePrefix(addresses.Dynamic).Contains(address), "another container could get it")
		allowed = append(allowed, fmt.Sprint(id, "=", address))
		require.NotContains(t, p.Services[engineService(1, id)].Environment["GETH_HTTP_API"], "miner")
	}
	node := p.Services[nodeService(2)]
	require.Equal(t, []string{"op2-batch"}, node.Networks[netBatch].Aliases)
	require.Equal(t, strings.Join(allowed, ","), node.Environment["OP_NODE_SHARED_SEQUENCER_BATCHER_ALLOW"])

	next := Config{PortBase: l.PortBase + portSpan}
	require.NotEqual(t, l.batchAddress(0), next.batchAddress(0), "two devnets of one machine")
}

// Only followers have the keys of chains, and only they serve what posts to L1.
func TestComposeFollowers(t *testing.T) {
	dir, cfg := t.TempDir(), valid()
	cfg.Operators, cfg.Followers = 2, 2
	l := newLayout(cfg)
	p := composed(t, l, dir)
	require.FileExists(t, filepath.Join(dir, "followers/2/genesis/p2p-902.key"))
	require.NoFileExists(t, filepath.Join(dir, "operators/1/genesis/p2p-902.key"))
	require.NoFileExists(t, filepath.Join(dir, keysOf(l.Owned[1].Number), "operator.key"))
	require.Equal(t, 2, strings.Count(readFile(t, dir, "operators/1/peers"), cometbft.FollowerPrefix))
	require.Equal(t, "0", p.Services["follower2-geth-902"].Environment["GETH_MAXPEERS"])
	require.Subset(t, p.Services[batcherService(902)].Environment, map[string]string{
		"OP_BATCHER_ROLLUP_RPC": "http://follower1-batch:8574/902,http://follower2-batch:8574/902",
		"OP_BATCHER_L2_ETH_RPC": "http://follower1-batch:8574/902,http://follower2-batch:8574/902",
	})
	require.NotContains(t, p.Services[nodeService(1)].Networks, netBatch)
	require.Less(t, slices.Max(slices.Collect(maps.Keys(l.published()))), l.PortBase+portSpan)
}

func TestBlockTime(t *testing.T) {
	l := testLayout(1, 1)
	l.BlockTime = 6
	p := composed(t, l, t.TempDir())
	require.Contains(t, p.Services[l1Service].Command, "--block-time=12")
	require.Equal(t, "3s", p.Services["op1-node"].Environment["OP_SUPERNODE_L1_HTTP_POLL_INTERVAL"])
	require.Contains(t, p.Services[batcherService(901)].Command, "--poll-interval=6s")
	require.Equal(t, "64", p.Services["op1-geth-901"].Environment["GETH_CACHE"])
}

// A node keeps its keys when the devnet grows, also if an earlier release made them, and the others' containers stay.
func TestGrowth(t *testing.T) {
	dir, l := t.TempDir(), testLayout(1, 2)
	released, err := cometbft.InitKeys(filepath.Join(dir, "operators/1/consensus"))
	require.NoError(t, err)
	key := strings.Repeat("7", 64) + "\n"
	require.NoError(t, writeFile(filepath.Join(dir, "operators/1/operator.key"), []byte(key)))
	before := composed(t, l, dir)
	set := readFile(t, dir, setFile)

	l.Members = append(l.Members, operator{Number: 3, Power: 1})
	after := composed(t, l, dir)
	require.Equal(t, set, readFile(t, dir, setFile))
	require.Equal(t, key, readFile(t, dir, "operators/1/encryption.key"))
	require.Contains(t, readFile(t, dir, "operators/3/peers"), released.NodeID+"@op1-node:26656")
	require.Contains(t, readFile(t, dir, "operators/1/peers"), "@op3-node:26656")
	for _, name := range l.services(1) {
		require.Equal(t, before.Services[name], after.Services[name])
	}

	l.ChainIDs = append(l.ChainIDs, 902)
	require.Equal(t, "901,902", composed(t, l, dir).Services["op1-node"].Environment["OP_SUPERNODE_CHAINS"])
}

func TestComposeFile(t *testing.T) {
	for _, size := range [][2]int{{1, 1}, {2, 3}} {
		chains, operators := size[0], size[1]
		t.Run(fmt.Sprintf("%d chains and %d operators", chains, operators), func(t *testing.T) {
			l := testLayout(chains, operators)
			p := composed(t, l, t.TempDir())
			ours := 1 + operators*(chains+1) + chains + 1 // L1, operators, batchers, proposer
			if operators > 1 {
				ours += operators // their keys
			}
			require.Len(t, p.Services, ours+2)
			for name, s := range p.Services {
				for _, port := range s.Ports {
					require.Regexp(t, `^127\.0\.0\.1:18\d{3}:`, port, name)
				}
				for network := range s.Networks {
					require.Contains(t, p.Networks, network, name)
				}
				for _, v := range s.Volumes {
					if source, _, _ := strings.Cut(v, ":"); !strings.HasPrefix(source, ".") {
						require.Contains(t, p.Volumes, source, name)
					}
				}
				for d := range s.DependsOn {
					require.Contains(t, p.Services, d, name)
				}
				if len(s.Profiles) > 0 {
					continue // images of others
				}
				require.True(t, s.ReadOnly, name)
				require.Equal(t, []string{"ALL"}, s.CapDrop, name)
				require.Empty(t, s.User, "%s: the images' user is none of root's", name)
			}
			for _, m := range l.Members {
				require.True(t, p.Networks[netEngine(m.Number)].Internal)
				for _, id := range l.ChainIDs {
					engine := p.Services[engineService(m.Number, id)]
					alias := engineAlias(m.Number, id)
					require.Equal(t, alias, engine.Environment["GETH_AUTHRPC_ADDR"], "the Engine API is on the operator's own network")
					require.Equal(t, []string{alias}, engine.Networks[netEngine(m.Number)].Aliases)
					for name, s := range p.Services {
						if _, there := s.Networks[netEngine(m.Number)]; there {
							require.True(t, name == nodeService(m.Number) || slices.Contains(l.services(m.Number), name), "%s is on the engine network of operator %d", name, m.Number)
						}
					}
					require.Equal(t, started, p.Services[nodeService(m.Number)].DependsOn[engineService(m.Number, id)].Condition)
				}
				require.Equal(t, healthy, p.Services[nodeService(m.Number)].DependsOn[l1Service].Condition)
			}
		})
	}
}

func TestPortsDiffer(t *testing.T) {
	l := testLayout(MaxChains, MaxOperators)
	ports := l.published()
	require.Len(t, ports, 2+MaxOperators*(3+MaxChains))
	for port := range ports {
		require.GreaterOrEqual(t, port, l.PortBase)
		require.Less(t, port, l.PortBase+portSpan)
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	require.ErrorContains(t, portsFree(map[int]string{port: "L1"}), fmt.Sprintf("port %d, for L1, is in use", port))
}

// TestOperatorFiles: what an operator is given is complete, and containers can read it.
func TestOperatorFiles(t *testing.T) {
	dir := t.TempDir()
	l := testLayout(1, 2)
	composed(t, l, dir)
	seen := map[string]bool{}
	for _, m := range l.Members {
		home := filepath.Join(dir, operatorsDir, fmt.Sprint(m.Number))
		secret := readFile(t, home, "jwt.hex")
		require.Len(t, common.FromHex(strings.TrimSpace(secret)), 32)
		require.False(t, seen[secret], "operators share no secret")
		seen[secret] = true
		text := readFile(t, home, "op-geth-901.toml")
		for _, other := range l.Members {
			require.Equal(t, other.Number != m.Number, strings.Contains(text, "@"+engineService(other.Number, 901)+":30303"))
		}
	}
	info, err := os.Stat(dir)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o700), info.Mode().Perm(), "other users of the machine do not read it")
	info, err = os.Stat(filepath.Join(dir, keysOf(1), "operator.key"))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o644), info.Mode().Perm(), "a container reads it as another user")
}

func TestInstallKeys(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	want, err := cometbft.InitKeys(from)
	require.NoError(t, err)
	require.NoError(t, InstallKeys(from, to))
	got, err := cometbft.InitKeys(filepath.Join(to, consensusDir))
	require.NoError(t, err)
	require.Equal(t, want, got)

	state := filepath.Join(to, consensusDir, "data", "priv_validator_state.json")
	require.NoError(t, os.WriteFile(state, []byte("voted"), 0o600))
	require.NoError(t, InstallKeys(from, to))
	require.Equal(t, "voted", readFile(t, state), "what was voted is never taken back")

	other := t.TempDir()
	_, err = cometbft.InitKeys(other)
	require.NoError(t, err)
	require.ErrorContains(t, InstallKeys(other, to), "another operator's consensus key")
}

func TestNothingThere(t *testing.T) {
	_, err := readLayout(t.TempDir())
	require.ErrorIs(t, err, errNone)
	require.ErrorContains(t, Generate(context.Background(), t.TempDir(), valid()), "exists and holds no devnet")
}

func TestAwaitMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := 5000
		require.NoError(t, awaitMoving(t.Context(), time.Minute, "the end", func(context.Context) (uint64, bool, error) {
			left--
			return uint64(left), left == 0, nil
		}))
		err := awaitMoving(t.Context(), time.Minute, "the end", func(context.Context) (uint64, bool, error) { return 7, false, errors.New("at 7") })
		require.ErrorContains(t, err, "waiting for the end: no progress for 1m0s (last seen: at 7)")
	})
}

func TestContainerState(t *testing.T) {
	for status, want := range map[string][2]bool{ // healthy, done
		"Up 3 minutes (healthy)":            {true, false},
		"Up 3 seconds (health: starting)":   {false, false},
		"Up 3 minutes (unhealthy)":          {false, false},
		"Up 3 minutes":                      {true, false},
		"Exited (0) 2 minutes ago":          {false, true},
		"Exited (137) 2 minutes ago":        {false, false},
		"Restarting (1) Less than a second": {false, false},
	} {
		state, _, _ := strings.Cut(strings.ToLower(status), " ")
		if state == "up" {
			state = "running"
		}
		c := container{Service: "l1", State: state, Status: status}
		require.Equal(t, want, [2]bool{c.Healthy(), c.Done()}, status)
	}
}

// init gives each node the sets, and each set has its proposer.
func TestComposeDependencySets(t *testing.T) {
	dir, cfg := t.TempDir(), valid()
	cfg.Chains, cfg.Operators, cfg.DependencySets = 1, 1, "901,902"
	require.ErrorContains(t, cfg.Check(), "a dependency set has chain 902")
	cfg.FitSets()
	require.NoError(t, cfg.Check())
	artifacts, err := genesis.FindArtifacts(".")
	require.NoError(t, err)
	gc := genesis.DevConfig(artifacts, 1_800_000_000)
	gc.Lean, gc.Sets = true, []genesis.Set{{Chains: []uint64{902}}}
	g, err := genesis.Build(t.Context(), gc)
	require.NoError(t, err)
	require.NoError(t, g.Write(filepath.Join(dir, genesisDir)))

	p := composed(t, newLayout(cfg), dir)
	require.Equal(t, "/config/genesis/depset-902.json", p.Services[nodeService(1)].Environment["OP_SUPERNODE_VN_902_INTEROP_DEPENDENCY_SET"])
	require.NotContains(t, readFile(t, dir, "operators/1/genesis/depset.json"), "902")
	require.NotEqual(t, g.Addresses[901].DisputeGameFactoryProxy, g.Addresses[902].DisputeGameFactoryProxy)
	require.Contains(t, p.Services["proposer"].Command, "--superroot-rpcs=http://op1-node:8545")
	require.Subset(t, p.Services["proposer-902"].Command, []string{
		"--superroot-rpcs=http://op1-node:8545/sets/902", "--game-factory-address=" + g.Addresses[902].DisputeGameFactoryProxy.Hex(),
	})
}
