package setup

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Names in --listen.
const (
	nodeRPC      = "node-rpc"
	sequencerRPC = "rpc"
	adminRPC     = "admin-rpc"
	batcherRPC   = "batcher"
	statusPage   = "status"
	subblocks    = "subblocks"
	metrics      = "metrics"
	consensus    = "consensus"
	gossip       = "gossip"
	gethHTTP     = "geth-http"
	gethAuth     = "geth-auth"
	gethPool     = "geth-p2p"
)

const (
	loopback   = "127.0.0.1"
	everywhere = "0.0.0.0"
)

type listener struct {
	ip   string // empty: off
	port int
	// step gives a chain's distance from the first one's port. It goes by the chain's place in the plan, so that ports
	// stay when a chain is added. It is nil if all chains share the listener.
	step func(place int) int
}

var defaultListeners = map[string]listener{
	nodeRPC:      {ip: loopback, port: installed.NodePort},
	sequencerRPC: {ip: loopback, port: flags.RPCPort.Value},
	adminRPC:     {port: flags.AdminPort.Value},
	batcherRPC:   {port: flags.BatcherPort.Value},
	statusPage:   {port: flags.StatusPort.Value},
	subblocks:    {port: flags.SubblocksPort.Value},
	metrics:      {ip: loopback, port: 7300},
	consensus:    {ip: everywhere, port: 26656},
	gossip:       {everywhere, 9222, consecutive},
	gethHTTP:     {loopback, 9545, inSixes},
	gethAuth:     {loopback, 9551, inSixes},
	gethPool:     {everywhere, 30303, consecutive},
}

func consecutive(place int) int { return place }

// inSixes lets op-geth's two RPCs, which begin six apart, alternate.
func inSixes(place int) int { return place/6*12 + place%6 }

// of is the listener of the chain at a place.
func (l listener) of(place int) listener {
	if l.step != nil {
		l.port += l.step(place)
	}
	return l
}

func (l listener) String() string { return net.JoinHostPort(l.ip, strconv.Itoa(l.port)) }
func (l listener) url() string    { return installed.URL(l.ip, strconv.Itoa(l.port)) }

// open says whether other machines can reach it.
func (l listener) open() bool { return l.ip != "" && !net.ParseIP(l.ip).IsLoopback() }

// ListenerNames are those that Plan.Listen takes.
func ListenerNames() []string { return slices.Sorted(maps.Keys(defaultListeners)) }

func (p *Plan) listeners() (map[string]listener, error) {
	if p.PortOffset > math.MaxUint16 {
		return nil, fmt.Errorf("--port-offset: %d: ports end at %d", p.PortOffset, math.MaxUint16)
	}
	all := map[string]listener{}
	for name, l := range defaultListeners {
		l.port += int(p.PortOffset)
		if l.ip == everywhere && name != gossip && (p.follows() || p.hidden()) { // it dials, and nobody dials it
			l.ip = loopback
		}
		all[name] = l
	}
	for _, given := range p.Listen {
		name, at, _ := strings.Cut(input.Unquote(given), "=")
		l, ok := all[name]
		if !ok {
			return nil, fmt.Errorf("--listen: %q: expected one of %s before =", given, strings.Join(ListenerNames(), ", "))
		}
		if !l.move(input.Unquote(at)) {
			return nil, fmt.Errorf("--listen: %q: expected %s=<IP address>:<port>, or one of the two, with a port from 1 to %d", given, name, math.MaxUint16)
		}
		all[name] = l
	}
	return all, checkPorts(all, len(p.Chains))
}

// move switches the listener on, and applies an address, a port or both. It returns false if at is malformed.
func (l *listener) move(at string) bool {
	host, port, err := net.SplitHostPort(at)
	if _, notNumber := strconv.Atoi(at); notNumber == nil {
		port = at
	} else if err != nil {
		host = strings.Trim(at, "[]")
	}
	if host == "localhost" {
		host = loopback
	}
	l.ip = cmp.Or(host, l.ip, loopback)
	n, err := strconv.ParseUint(cmp.Or(port, strconv.Itoa(l.port)), 10, 16)
	l.port = int(n)
	return err == nil && n > 0 && net.ParseIP(l.ip) != nil
}

func checkPorts(all map[string]listener, chains int) error {
	taken := map[int]string{}
	for _, name := range ListenerNames() {
		if all[name].ip == "" {
			continue
		}
		for place := range chains {
			port := all[name].of(place).port
			if port > math.MaxUint16 {
				return fmt.Errorf("%s would get port %d: expected a lower --port-offset or --listen", name, port)
			}
			if other, ok := taken[port]; ok && other != name {
				return fmt.Errorf("--listen: %s and %s would both get port %d: gossip and geth-* take one port for each chain", other, name, port)
			}
			taken[port] = name
		}
	}
	return nil
}

// listen sets the flags of a listener, unless they are the program's defaults.
func (s *settings) listen(l, byDefault listener, addrFlag, portFlag string) {
	if l.ip != byDefault.ip {
		s.set(addrFlag, l.ip)
	}
	if l.port != byDefault.port {
		s.set(portFlag, l.port)
	}
}

// checkBatcherPort refuses a port for other machines' batchers at which none of them could throttle.
func (r *run) checkBatcherPort() error {
	if at := r.at[batcherRPC]; at.open() && len(r.BatcherAllow) == 0 {
		return fmt.Errorf("--listen: %s on %s is for other machines, and none may throttle a chain: expected the address or range of each op-batcher in --batcher-allow", batcherRPC, at.ip)
	}
	return nil
}

// checkClientPort refuses an open op-geth that op-batcher would call. That op-geth lacks miner_*, with which strangers
// could empty its blocks, and op-batcher exits at a client without it.
func (r *run) checkClientPort() error {
	if at := r.at[gethHTTP]; at.open() && r.at[batcherRPC].ip == "" {
		return fmt.Errorf("--listen: %s on %s is open to other machines, so op-batcher cannot throttle there: expected --listen %s too", gethHTTP, at.ip, batcherRPC)
	}
	return nil
}

func (r *run) notePlainPorts() {
	for _, name := range []string{nodeRPC, adminRPC, batcherRPC, sequencerRPC} {
		if r.at[name].open() && len(r.TLS) == 0 {
			r.note("other machines call %s without encryption: --tls adds that", name)
		}
	}
}
