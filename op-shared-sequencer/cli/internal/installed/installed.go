// Package installed finds the endpoints of an operator on this machine in its settings. sharedseq imports it, so it cannot
// take names and defaults from op-node's flags; a test of package setup compares them.
package installed

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	// SystemDir is where the package's units read their settings.
	SystemDir = "/etc/op-shared-sequencer"
	// NodeFile has op-node's settings. It is private, as L1's URL often has an API key.
	NodeFile = "op-node.env"
	// PublicFile repeats the endpoints of NodeFile for all users.
	PublicFile = "endpoints.env"
	// NodePort is the one that init gives op-node's RPC, whose own default is usually taken by L1.
	NodePort = 7545
)

// Endpoint is an HTTP server that two variables configure.
type Endpoint struct {
	Prefix string // of the variables: before _ADDR and _PORT
	Port   int    // the program's default
}

// Endpoints of op-node, and of op-geth.
var (
	Node      = Endpoint{"OP_SUPERNODE_RPC", 8545}
	Sequencer = Endpoint{"OP_NODE_SHARED_SEQUENCER_RPC", 8570}
	Admin     = Endpoint{"OP_NODE_SHARED_SEQUENCER_ADMIN", 8571}
	Geth      = Endpoint{"GETH_HTTP", 8545}
)

// URL is where this machine reaches the endpoint of a program with these settings.
func (e Endpoint) URL(settings map[string]string) string {
	port := cmp.Or(settings[e.Prefix+"_PORT"], fmt.Sprint(e.Port))
	if n, err := input.ParseNumber(port); err == nil {
		port = fmt.Sprint(n)
	}
	return URL(settings[e.Prefix+"_ADDR"], port)
}

// URL is where this machine reaches a server that listens on an address.
func URL(addr, port string) string {
	if addr == "" || net.ParseIP(addr).IsUnspecified() {
		addr = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(addr, port)
}

// Public is the content of PublicFile.
func Public(settings map[string]string) []byte {
	var f envfile.File
	for _, e := range []Endpoint{Node, Sequencer, Admin} {
		for _, name := range []string{e.Prefix + "_ADDR", e.Prefix + "_PORT"} {
			if value, ok := settings[name]; ok {
				f.Set(name, value)
			}
		}
	}
	return []byte("# Copied from " + NodeFile + " by init, for users who may not read that. op-node does not read this file.\n" + f.String())
}

// Read returns op-node's settings, or only its endpoints if the caller may not see more.
func Read(dir string) (map[string]string, error) { return read(dir, envfile.Read) }

func read(dir string, file func(string) (map[string]string, error)) (map[string]string, error) {
	settings, err := file(filepath.Join(dir, NodeFile))
	if errors.Is(err, fs.ErrPermission) {
		if public, err := file(filepath.Join(dir, PublicFile)); err == nil {
			return public, nil
		}
	}
	return settings, err
}
