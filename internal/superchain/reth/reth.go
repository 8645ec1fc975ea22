// Package reth has the command line of an op-reth that serves an operator. Devnets, tests, containers and init all take it
// from here, so that what is tested is what operators run. It also has how op-node must introduce itself to one.
package reth

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Node says where an op-reth keeps its files, and where it listens. A port of 0 takes a free one.
type Node struct {
	Chain   string // genesis file, or name in the superchain registry
	DataDir string
	Public  netip.AddrPort // HTTP and WebSocket
	Modules []string       // namespaces at Public
	Auth    netip.AddrPort // Engine API
	JWTFile string
	Filter  string   // URL that the pool asks about executing messages; empty: none
	Forward string   // URL to which it sends transactions on; empty: none
	Network *Network // nil: it has no peers
	Proofs  bool     // it serves old proofs, and what else kona-host needs
}

const (
	// privatePool keeps transactions from all but the trusted peers. Others still get blocks.
	privatePool = "--tx-propagation-policy=trusted"
	adminModule = "admin,"
)

// WritesEvery is after how many blocks an op-reth with PaceFlags writes to disk.
const WritesEvery = 6

// PaceFlags keep slots on time under load. No RPC tells whether a client has them.
func PaceFlags() []string {
	return []string{
		// By default it writes 45 blocks at once, and a set loses rounds meanwhile.
		"--engine.persistence-threshold=" + strconv.Itoa(WritesEvery), "--engine.memory-block-buffer-target=1",
		// Beyond these it drops the news of transactions, and op-node has to copy its whole mempool.
		"--txpool.max-new-txns=32768", "--txpool.max-pending-txns=32768",
	}
}

// maxProofWindow is the most blocks that op-reth proves: 28 days at one in two seconds.
const maxProofWindow = 1_209_600

// Network is an op-reth's place among the execution clients of the other operators.
type Network struct {
	Listen     netip.AddrPort
	KeyFile    string
	Peers      []string // enode URLs
	BlocksOnly bool     // it gossips no transactions
}

// Flags are those of `op-reth node`. Each is one word, and none comes twice, which op-reth refuses.
func (n Node) Flags() []string {
	modules := strings.Join(n.Modules, ",")
	if n.Proofs && !slices.Contains(n.Modules, "debug") {
		modules += ",debug"
	}
	// op-node names the operators' clients by that API. It can also empty the pool, so other machines do not get it.
	if n.Network != nil && !n.Network.BlocksOnly && n.Public.Addr().IsLoopback() {
		modules = adminModule + modules
	}
	flags := []string{"--chain=" + n.Chain, "--datadir=" + n.DataDir, "--ipcdisable"}
	for _, server := range []string{"--http", "--ws"} {
		flags = append(flags, server, server+".api="+modules)
		flags = append(flags, listen(server+".", n.Public)...)
	}
	flags = append(flags, listen("--authrpc.", n.Auth)...)
	flags = append(flags,
		"--authrpc.jwtsecret="+n.JWTFile,
		"--txpool.nolocals", // or all that comes by RPC would be exempt from the pool's limits
		"--color=never", "--log.file.max-files=0",
		"-vv", "--log.stdout.filter=reth::cli=info", // warnings, and what it says of its start: at info, it logs every block
		"--disable-discovery", "--nat=none", "--no-persist-peers")
	flags = append(flags, PaceFlags()...)
	if n.Proofs {
		flags = append(flags, "--rpc.eth-proof-window="+strconv.Itoa(maxProofWindow))
	}
	if n.Filter != "" {
		flags = append(flags, "--rollup.interop-http="+n.Filter)
	}
	if n.Forward != "" {
		flags = append(flags, "--rollup.sequencer="+n.Forward, "--rollup.retain-forwarded-txs")
	}
	return append(flags, n.Network.flags()...)
}

func (n *Network) flags() []string {
	if n == nil { // op-reth cannot do without a port for peers
		return []string{"--addr=127.0.0.1", "--port=0", "--max-outbound-peers=0", "--max-inbound-peers=0", "--rollup.disable-tx-pool-gossip"}
	}
	flags := append(listen("--", n.Listen), "--p2p-secret-key="+n.KeyFile)
	if n.BlocksOnly {
		flags = append(flags, "--rollup.disable-tx-pool-gossip")
	} else {
		flags = append(flags, privatePool)
	}
	if len(n.Peers) == 0 {
		return flags
	}
	return append(flags, "--trusted-peers="+strings.Join(n.Peers, ","))
}

func listen(prefix string, at netip.AddrPort) []string {
	return []string{prefix + "addr=" + at.Addr().String(), prefix + "port=" + strconv.Itoa(int(at.Port()))}
}

// Loopback is a port of 127.0.0.1.
func Loopback(port int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port))
}

// DevFlags suit many op-reths on one machine, and a load that few accounts send.
func DevFlags() []string {
	flags := []string{"--engine.cross-block-cache-size=64", "--txpool.max-account-slots=20000"}
	for _, pool := range []string{"--txpool.pending", "--txpool.basefee", "--txpool.queued"} {
		flags = append(flags, pool+"-max-count=40000", pool+"-max-size=100")
	}
	return flags
}

var serverStarted = regexp.MustCompile(`RPC (HTTP|auth) server started.* url=(\S+)`)

// Listens finds the address of Public, or of Auth, in a line of the log. It is empty for other lines.
func Listens(line string) (addr string, auth bool) {
	m := serverStarted.FindStringSubmatch(line)
	if m == nil {
		return "", false
	}
	return m[2], m[1] == "auth"
}
