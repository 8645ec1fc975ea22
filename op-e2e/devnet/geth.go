package devnet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/p2p/enode"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/geth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
)

// gethDir is op-geth's data directory in that of an engine.
const gethDir = "geth"

// opGeth is the clientProgram of op-geth, patched or not.
type opGeth struct{ unpatched bool }

func (opGeth) name() string           { return "op-geth" }
func (opGeth) dataDir(g *Geth) string { return filepath.Join(g.cfg.Dir, gethDir) }

func (o opGeth) prepare(ctx context.Context, g *Geth) error {
	// The marker is written when init has finished: a crash in between is made good.
	marker := filepath.Join(g.cfg.Dir, "initialised")
	if _, err := os.Stat(marker); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := o.init(ctx, g); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o644)
}

func (o opGeth) init(ctx context.Context, g *Geth) error {
	if err := g.writeGenesis(); err != nil {
		return err
	}
	scheme := "path"
	if g.cfg.Archive {
		scheme = "hash"
	}
	cache := "--cache=32" // the database takes room on the disk in proportion to it
	cmd := exec.CommandContext(ctx, g.binary, "--datadir", o.dataDir(g), "--state.scheme", scheme, cache, "init", g.genesisPath())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // as for a Child
	defer runtime.UnlockOSThread()
	if out, err := cmd.CombinedOutput(); err != nil {
		out = bytes.TrimSpace(out)
		return fmt.Errorf("%s init: %w: %s", g.name(), cmp.Or(ctx.Err(), err), out[bytes.LastIndexByte(out, '\n')+1:])
	}
	return nil
}

func (opGeth) read(line string) clientOutput {
	var e struct {
		Msg, Endpoint string
		Auth          bool
	}
	if json.Unmarshal([]byte(line), &e) != nil {
		return clientOutput{trouble: true}
	}
	if e.Msg != "HTTP server started" {
		return clientOutput{}
	}
	return clientOutput{listens: e.Endpoint, auth: e.Auth}
}

// args are those of the process: what every operator's op-geth has, and what many on one machine need.
func (o opGeth) args(g *Geth, port, authPort int) ([]string, error) {
	// As embedded ones: 64 MB each for the database, clean and dirty state, 32 MB for the snapshot.
	cache := 224 // MB
	if g.cfg.Small {
		cache = 64
	}
	scheme, gcMode := "path", "full"
	if g.cfg.Archive {
		scheme, gcMode = "", "archive" // the database's own scheme
	}
	modules := strings.Join(embedded.PublicModules(), ",")
	if o.unpatched && g.cfg.P2P != nil { // op-node names the operators' clients by it
		modules += ",admin"
	}
	args := append(geth.Flags(),
		"--datadir", o.dataDir(g), "--networkid", strconv.FormatUint(g.cfg.Chain, 10),
		"--state.scheme", scheme, "--gcmode", gcMode,
		"--http", "--http.addr", "127.0.0.1", "--http.port", strconv.Itoa(port), "--http.api", modules, "--http.corsdomain", "*", "--http.vhosts", "*",
		"--ws", "--ws.addr", "127.0.0.1", "--ws.port", strconv.Itoa(port), "--ws.api", modules, "--ws.origins", "*",
		"--authrpc.addr", "127.0.0.1", "--authrpc.port", strconv.Itoa(authPort), "--authrpc.jwtsecret", g.JWTPath(),
		"--cache", strconv.Itoa(cache), "--cache.database", "29", "--cache.trie", "29", "--cache.gc", "29", "--cache.snapshot", "15",
		"--txpool.accountslots", "20000", "--txpool.globalslots", "40000", "--txpool.accountqueue", "20000", "--txpool.globalqueue", "40000",
		"--log.format", "json", "--verbosity", "3",
	)
	if g.cfg.Ingress != "" {
		args = append(args, "--rollup.interoprpc", g.cfg.Ingress, "--rollup.interopmempoolfiltering")
	}
	network, err := o.network(g)
	return append(args, network...), err
}

// network makes the arguments for op-geth's own network, which are none of its flags for
// static peers: those are in a file.
func (opGeth) network(g *Geth) ([]string, error) {
	p := g.cfg.P2P
	if p == nil {
		return []string{"--maxpeers", "0", "--port", "0", "--rollup.disabletxpoolgossip"}, nil
	}
	// A list of strings is the same in TOML; none is an empty one, not null.
	peers, err := json.Marshal(append([]*enode.Node{}, p.Peers...))
	if err != nil {
		return nil, err
	}
	key, file := g.nodeKeyPath(), filepath.Join(g.cfg.Dir, "network.toml")
	if err := crypto.SaveECDSA(key, p.Key); err != nil {
		return nil, err
	}
	text := fmt.Sprintf("[Node.P2P]\nListenAddr = \"127.0.0.1:%d\"\nStaticNodes = %s\nTrustedNodes = %s\n", p.Port, peers, peers)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return nil, err
	}
	return []string{"--config", file, "--nodekey", key, "--maxpeers", strconv.Itoa(maxEnginePeers)}, nil
}

// maxEnginePeers is how many peers an engine takes beside those of the other operators.
const maxEnginePeers = 25
