package compose

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/crypto"
	"gopkg.in/yaml.v3"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
)

// Networks. An operator's engine network is its own, and the only one on which its op-geths
// listen for the Engine API.
const (
	netL1  = "l1"  // L1, and all that reads it or posts to it
	netRPC = "rpc" // public RPC of op-nodes and op-geths, metrics; what users and batchers see
	netP2P = "p2p" // between operators: agreement, and op-geth's network
	// netBatch is between the batchers and the nodes that they read. The batchers have fixed addresses there, by which a node
	// knows who may throttle a chain.
	netBatch = "batch"
)

// batchAddress is one of netBatch. Devnets of one machine differ in their ports, and so in their parts of 198.18.0.0/15,
// which is reserved for tests.
func (c *Config) batchAddress(host int) string {
	part := c.PortBase / 128
	return fmt.Sprintf("198.%d.%d.%d", 18+part/256, part%256, host)
}

// batcherAddress leaves the first address to docker's gateway.
func (l *layout) batcherAddress(chain uint64) string {
	return l.batchAddress(2 + slices.Index(l.ChainIDs, chain))
}

// batcherAlias is an op-node on netBatch, so that a batcher calls it from its address there.
func batcherAlias(number int) string { return prefix(number) + "-batch" }

func netEngine(number int) string { return prefix(number) + "-engine" }

// Ports inside the containers, the images' own.
const (
	rpcPort        = 8545
	authPort       = 8551
	beaconAPI      = 5052
	sequencerRPC   = 8570
	consensusPort  = 26656
	metricsPort    = 7300
	gethMetrics    = 6060
	enginePeerPort = 30303
)

// Profile is the compose profile of Prometheus and Grafana, whose images are pulled.
const Profile = "monitoring"

func nodeService(number int) string { return prefix(number) + "-node" }
func keysService(number int) string { return prefix(number) + "-keys" }
func engineService(number int, chain uint64) string {
	return fmt.Sprintf("%s-geth-%d", prefix(number), chain)
}
func batcherService(chain uint64) string { return fmt.Sprintf("batcher-%d", chain) }

// engineAlias is the op-geth on the engine network, and there only: it listens for the
// Engine API on the address that this name has.
func engineAlias(number int, chain uint64) string {
	return fmt.Sprintf("%s-engine-%d", prefix(number), chain)
}

const (
	l1Service         = "l1"
	proposerService   = "proposer"
	prometheusService = "prometheus"
	grafanaService    = "grafana"
)

// services of an operator, engines first.
func (l *layout) services(number int) []string {
	var out []string
	for _, id := range l.ChainIDs {
		out = append(out, engineService(number, id))
	}
	return append(out, nodeService(number))
}

// file is docker-compose.yml as far as it is used here: what docker-compose 1.29 and
// compose v2 both take.
type file struct {
	Services map[string]service   `yaml:"services"`
	Networks map[string]netSpec   `yaml:"networks"`
	Volumes  map[string]*struct{} `yaml:"volumes"`
}

type dependsSpec map[string]condition

type condition struct {
	Condition string `yaml:"condition"`
}

const (
	healthy   = "service_healthy"
	started   = "service_started"
	completed = "service_completed_successfully"
)

type netSpec struct {
	Internal bool `yaml:"internal,omitempty"` // no way out of this machine, and no published ports
	IPAM     ipam `yaml:"ipam,omitempty"`
}

type ipam struct {
	Config []subnet `yaml:"config,omitempty"`
}

type subnet struct {
	Subnet  string `yaml:"subnet"`
	Gateway string `yaml:"gateway"`
	Dynamic string `yaml:"ip_range"` // for the containers without an address
}

type attachment struct {
	Aliases []string `yaml:"aliases,omitempty"`
	Address string   `yaml:"ipv4_address,omitempty"`
}

type service struct {
	Image       string                `yaml:"image"`
	Profiles    []string              `yaml:"profiles,omitempty"`
	Entrypoint  []string              `yaml:"entrypoint,omitempty"`
	Command     []string              `yaml:"command,omitempty"`
	User        string                `yaml:"user,omitempty"`
	Environment map[string]string     `yaml:"environment,omitempty"`
	DependsOn   dependsSpec           `yaml:"depends_on,omitempty"`
	Networks    map[string]attachment `yaml:"networks,omitempty"`
	NetworkMode string                `yaml:"network_mode,omitempty"`
	Ports       []string              `yaml:"ports,omitempty"`
	Volumes     []string              `yaml:"volumes,omitempty"`
	Healthcheck *healthcheck          `yaml:"healthcheck,omitempty"`
	Restart     string                `yaml:"restart"`
	StopGrace   string                `yaml:"stop_grace_period,omitempty"`
	ReadOnly    bool                  `yaml:"read_only,omitempty"`
	Tmpfs       []string              `yaml:"tmpfs,omitempty"`
	CapDrop     []string              `yaml:"cap_drop,omitempty"`
	SecurityOpt []string              `yaml:"security_opt,omitempty"`
	Logging     *logging              `yaml:"logging,omitempty"`
}

// healthcheck is what differs from the image's.
type healthcheck struct {
	Interval    string `yaml:"interval,omitempty"`
	Timeout     string `yaml:"timeout,omitempty"`
	StartPeriod string `yaml:"start_period,omitempty"`
	Retries     int    `yaml:"retries,omitempty"`
	Disable     bool   `yaml:"disable,omitempty"`
}

type logging struct {
	Driver  string            `yaml:"driver"`
	Options map[string]string `yaml:"options"`
}

// add adds a service of ours with what they all have in common.
func (f *file) add(name string, s service) {
	if s.Restart == "" {
		s.Restart = "unless-stopped"
	}
	s.CapDrop, s.SecurityOpt = []string{"ALL"}, []string{"no-new-privileges:true"}
	s.ReadOnly, s.Tmpfs = true, []string{"/tmp"}
	if s.Healthcheck == nil {
		s.Healthcheck = checkEvery("30s") // docker spends a tenth of a second on each check
	}
	f.put(name, s)
}

// checkEvery is patient, for machines that do much else.
func checkEvery(interval string) *healthcheck {
	return &healthcheck{Interval: interval, Timeout: "10s", StartPeriod: "60s", Retries: 3}
}

func (f *file) put(name string, s service) {
	if s.Logging == nil {
		s.Logging = &logging{Driver: "json-file", Options: map[string]string{"max-size": "50m", "max-file": "3"}}
	}
	for _, v := range s.Volumes {
		if source, _, _ := strings.Cut(v, ":"); !strings.ContainsAny(source, "./") {
			f.Volumes[source] = nil
		}
	}
	f.Services[name] = s
}

// local publishes a port of a container on this machine only.
func local(published, port int) string { return fmt.Sprintf("127.0.0.1:%d:%d", published, port) }

// hexKey has no 0x, with which docker-compose would read a number.
func hexKey(key *ecdsa.PrivateKey) string { return fmt.Sprintf("%x", crypto.FromECDSA(key)) }

func image(name string) string { return "op-shared-sequencer/" + name + ":${TAG}" }

// compose makes docker-compose.yml. dir is where it will be.
func (l *layout) compose(dir string, g *genesis.Output, n *network.Network) ([]byte, error) {
	f := &file{Services: map[string]service{}, Volumes: map[string]*struct{}{}, Networks: map[string]netSpec{
		netL1: {}, netRPC: {}, netP2P: {Internal: true},
		netBatch: {Internal: true, IPAM: ipam{[]subnet{{l.batchAddress(0) + "/24", l.batchAddress(1), l.batchAddress(128) + "/25"}}}},
	}}
	f.add(l1Service, service{
		Image:   image("devnet"),
		Command: []string{"l1", "--genesis", "/genesis/" + genesis.L1File, "--datadir", "/data", "--addr", "0.0.0.0", fmt.Sprint("--block-time=", l.l1BlockTime())},
		Networks: map[string]attachment{
			netL1: {},
		},
		Ports:     []string{local(l.l1Port(), rpcPort), local(l.beaconPort(), beaconAPI)},
		Volumes:   []string{"./" + genesisDir + ":/genesis:ro", "l1:/data"},
		StopGrace: "30s", Healthcheck: checkEvery("10s"), // all others wait for it
	})
	for i, m := range l.nodes() {
		l.addOperator(f, n.Homes[i], m.Number)
	}
	if err := l.addPosters(f, g, n); err != nil {
		return nil, err
	}
	if err := l.addMonitoring(f, dir); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "# Written by bin/devnet compose: %s.\n# What is changed here is lost with the next operator or chain. See ops/docker/README.md.\n", Tolerance(l.powers()))
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(f); err != nil {
		return nil, err
	}
	return out.Bytes(), enc.Close()
}

// addOperator adds an operator's op-geths, its op-node, and what puts its keys into place.
func (l *layout) addOperator(f *file, h *network.Home, number int) {
	f.Networks[netEngine(number)] = netSpec{Internal: true}
	depends := dependsSpec{l1Service: {healthy}}
	for _, id := range l.ChainIDs {
		depends[engineService(number, id)] = condition{started} // op-node waits for it
		l.addEngine(f, h.Clients[id], number, id)
	}
	volume := nodeService(number) + ":/data"
	volumes := []string{"./" + homeOf(number) + ":/config:ro", volume}
	if !l.alone() {
		volumes = append(volumes, "./"+keysOf(number)+":/keys:ro")
		depends[keysService(number)] = condition{completed}
		f.add(keysService(number), service{
			Image:       image("devnet"),
			Command:     []string{"compose", "install-keys", "--from", "/keys", "--to", "/data/shared-sequencer"},
			NetworkMode: "none", Restart: "no", Healthcheck: &healthcheck{Disable: true},
			Volumes: []string{"./" + keysOf(number) + "/" + consensusDir + ":/keys:ro", volume},
		})
	}
	networks := map[string]attachment{netL1: {}, netRPC: {}, netP2P: {}, netEngine(number): {}}
	if slices.ContainsFunc(l.sources(), func(m operator) bool { return m.Number == number }) {
		networks[netBatch] = attachment{Aliases: []string{batcherAlias(number)}}
	}
	f.add(nodeService(number), service{
		Image:       image("op-node"),
		Environment: h.Node.Env,
		DependsOn:   depends,
		Networks:    networks,
		Ports:       []string{local(l.nodePort(number), rpcPort), local(l.sequencerPort(number), sequencerRPC), local(l.metricsPort(number), metricsPort)},
		Volumes:     volumes,
		StopGrace:   "20s",
	})
}

var (
	l1URL     = fmt.Sprintf("http://%s:%d", l1Service, rpcPort)
	beaconURL = fmt.Sprintf("http://%s:%d", l1Service, beaconAPI)
)

func (l *layout) addEngine(f *file, c *network.Command, number int, chain uint64) {
	name := engineService(number, chain)
	f.add(name, service{
		Image: cmp.Or(l.Reth, image("op-geth")), Command: c.Args, Environment: c.Env,
		Networks:  map[string]attachment{netRPC: {}, netP2P: {}, netEngine(number): {Aliases: []string{engineAlias(number, chain)}}},
		Ports:     []string{local(l.enginePort(number, slices.Index(l.ChainIDs, chain)), rpcPort)},
		Volumes:   []string{"./" + homeOf(number) + ":/config:ro", name + ":/data"},
		StopGrace: "1m", // it writes its state; killed, it starts more slowly
	})
}

// addPosters adds what brings the chains to L1: a batcher per chain and a proposer per dependency set. They
// are given all sources, and go on with another one when theirs does not answer.
func (l *layout) addPosters(f *file, g *genesis.Output, n *network.Network) error {
	depends := dependsSpec{l1Service: {healthy}, nodeService(l.sources()[0].Number): {healthy}}
	txmgr := []string{
		"--num-confirmations=1", fmt.Sprint("--resubmission-timeout=", 6*l.slot()), fmt.Sprint("--poll-interval=", l.slot()),
		fmt.Sprint("--txmgr.receipt-query-interval=", l.slot()), fmt.Sprint("--active-sequencer-check-duration=", 5*l.slot()),
		"--rpc.addr=0.0.0.0", fmt.Sprintf("--rpc.port=%d", rpcPort),
		"--metrics.enabled", "--metrics.addr=0.0.0.0", fmt.Sprintf("--metrics.port=%d", metricsPort),
	}
	da := "calldata"
	if l.Blobs {
		da = "blobs"
	}
	keys := must.Get(genesis.DevKeys())
	for _, id := range l.ChainIDs {
		c, err := n.Batcher(id)
		if err != nil {
			return err
		}
		c.Set("private-key", hexKey(must.Get(keys.Batcher(id)))).Unset("rpc.addr", "rpc.port")
		f.add(batcherService(id), service{
			Image: image("op-batcher"),
			Command: slices.Concat([]string{
				"--data-availability-type=" + da, "--batch-type=1", "--compression-algo=brotli",
				// A channel per L1 block: blocks are safe within seconds.
				"--max-channel-duration=1", "--sub-safety-margin=4", "--target-num-frames=1", "--max-l1-tx-size-bytes=120000",
				"--max-blocks-per-span-batch=10", "--max-pending-tx=7",
			}, txmgr),
			Environment: c.Env,
			DependsOn:   depends, Networks: map[string]attachment{netL1: {}, netRPC: {}, netBatch: {Address: l.batcherAddress(id)}},
		})
	}
	for _, set := range g.Sets(l.ChainIDs...) {
		var nodes []string
		for _, m := range l.sources() {
			nodes = append(nodes, fmt.Sprintf("http://%s:%d%s", nodeService(m.Number), rpcPort, g.Route(set[0])))
		}
		f.add(proposerOf(set), service{
			Image: image("op-proposer"),
			Command: append([]string{
				"--l1-eth-rpc=" + l1URL,
				"--superroot-rpcs=" + strings.Join(nodes, ","),
				"--game-factory-address=" + g.Addresses[set[0]].DisputeGameFactoryProxy.Hex(), "--game-type=5",
				"--allow-non-finalized", fmt.Sprint("--proposal-interval=", 12*l.slot()),
			}, txmgr...),
			Environment: map[string]string{"OP_PROPOSER_PRIVATE_KEY": hexKey(must.Get(keys.Proposer(set[0])))},
			DependsOn:   depends, Networks: map[string]attachment{netL1: {}, netRPC: {}},
		})
	}
	return nil
}

// proposerOf names the service that proposes for a dependency set.
func proposerOf(set []uint64) string {
	if set[0] == firstChain {
		return proposerService
	}
	return fmt.Sprint(proposerService, "-", set[0])
}

// addMonitoring adds Prometheus and Grafana, behind a profile: their images are not ours.
func (l *layout) addMonitoring(f *file, dir string) error {
	if l.Monitoring == "" {
		return nil
	}
	from, err := filepath.Rel(dir, l.Monitoring)
	if err != nil {
		return err
	}
	rules, dashboards := filepath.Join(from, "prometheus"), filepath.Join(from, "grafana")
	f.put(prometheusService, service{
		Image: "prom/prometheus:v3.5.0", Profiles: []string{Profile}, Restart: "unless-stopped",
		Networks: map[string]attachment{netRPC: {}}, Ports: []string{local(l.prometheusPort(), 9090)},
		Volumes: []string{"./monitoring/prometheus.yml:/etc/prometheus/prometheus.yml:ro", rules + ":/etc/prometheus/rules:ro", "prometheus:/prometheus"},
	})
	f.put(grafanaService, service{
		Image: "grafana/grafana:12.1.1", Profiles: []string{Profile}, Restart: "unless-stopped",
		Environment: map[string]string{"GF_AUTH_ANONYMOUS_ENABLED": "true", "GF_AUTH_ANONYMOUS_ORG_ROLE": "Viewer"},
		Networks:    map[string]attachment{netRPC: {}}, Ports: []string{local(l.grafanaPort(), 3000)},
		Volumes: []string{"./monitoring/grafana:/etc/grafana/provisioning:ro", dashboards + ":/var/lib/grafana/dashboards:ro", "grafana:/var/lib/grafana"},
	})
	return nil
}

// writeMonitoring writes what Prometheus scrapes, and where Grafana finds it and the dashboards.
func (l *layout) writeMonitoring(dir string, g *genesis.Output) error {
	type job struct {
		Name    string `yaml:"job_name"`
		Path    string `yaml:"metrics_path,omitempty"`
		Targets []any  `yaml:"static_configs"`
	}
	var nodes, engines, batchers []string
	for _, m := range l.nodes() {
		nodes = append(nodes, fmt.Sprintf("%s:%d", nodeService(m.Number), metricsPort))
		for _, id := range l.ChainIDs {
			engines = append(engines, fmt.Sprintf("%s:%d", engineService(m.Number, id), gethMetrics))
		}
	}
	for _, id := range l.ChainIDs {
		batchers = append(batchers, fmt.Sprintf("%s:%d", batcherService(id), metricsPort))
	}
	var proposers []string
	for _, set := range g.Sets(l.ChainIDs...) {
		proposers = append(proposers, fmt.Sprintf("%s:%d", proposerOf(set), metricsPort))
	}
	targets := func(t []string) []any { return []any{map[string]any{"targets": t}} }
	for name, content := range map[string]any{
		"monitoring/prometheus.yml": map[string]any{
			"global":     map[string]any{"scrape_interval": "2s", "evaluation_interval": "5s"},
			"rule_files": []string{"rules/alerts.yaml"}, // what is beside it are no rules
			"scrape_configs": []job{
				{"op-node", "", targets(nodes)},
				{"op-geth", "/debug/metrics/prometheus", targets(engines)},
				{"op-batcher", "", targets(batchers)},
				{"op-proposer", "", targets(proposers)},
			},
		},
		"monitoring/grafana/datasources/prometheus.yaml": map[string]any{
			"apiVersion": 1, "datasources": []any{map[string]any{
				"name": "Prometheus", "type": "prometheus", "access": "proxy", "isDefault": true, "url": "http://" + prometheusService + ":9090",
			}},
		},
		"monitoring/grafana/dashboards/dashboards.yaml": map[string]any{
			"apiVersion": 1, "providers": []any{map[string]any{
				"name": "op-shared-sequencer", "type": "file", "options": map[string]any{"path": "/var/lib/grafana/dashboards"},
			}},
		},
	} {
		data, err := yaml.Marshal(content)
		if err != nil {
			return err
		}
		if err := writeFile(filepath.Join(dir, name), data); err != nil {
			return err
		}
	}
	return nil
}
