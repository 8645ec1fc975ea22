package main

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
)

func up(c *cli.Context) error {
	chains, sets, err := readChains(c)
	if err != nil {
		return err
	}
	kinds, err := readKinds(c, chains)
	if err != nil {
		return err
	}
	ports, err := parsePorts(c, chains)
	if err != nil {
		return err
	}
	if c.Duration(forFlag.Name) < 0 {
		return fmt.Errorf("--%s: %v: expected 0 or more", forFlag.Name, c.Duration(forFlag.Name))
	}
	if n := c.Int(bundlesFlag.Name); n < 0 || n > 600 || (n > 0 && len(chains) < 2) {
		return fmt.Errorf("--%s: %d: expected 0 to 600 a minute, and at least two rollups for them", bundlesFlag.Name, n)
	}
	relays := relay.Mode(c.String(relaysFlag.Name))
	if !slices.Contains([]relay.Mode{relay.Off, relay.Bundles, relay.All}, relays) {
		return fmt.Errorf("--%s: %q: expected %s, %s or %s", relaysFlag.Name, relays, relay.Off, relay.Bundles, relay.All)
	}
	order := builder.BundleOrder(c.String(bundleOrderFlag.Name))
	if err := order.Check(); err != nil {
		return fmt.Errorf("--%s: %w", bundleOrderFlag.Name, err)
	}
	fills, share := engine.Order(c.String(orderFlag.Name)), c.Uint64(bundleShareFlag.Name)
	if err := fills.Check(); err != nil {
		return fmt.Errorf("--%s: %w", orderFlag.Name, err)
	}
	if err := protocol.CheckBundleShare(share); err != nil {
		return fmt.Errorf("--%s: %w", bundleShareFlag.Name, err)
	}
	state, err := readState(c, chains)
	if err != nil {
		return err
	}
	if _, err := abis.Read(c.StringSlice(abiFlag.Name)...); err != nil {
		return fmt.Errorf("--%s: %w", abiFlag.Name, err)
	}
	cfg, logFile, err := baseConfig(c)
	if err != nil {
		return err
	}
	defer logFile.Close()
	cfg.GatewayClients = gatewayClients(c, chains)
	cfg.Chains, cfg.Ports, cfg.P2P, cfg.StatusPage, cfg.NoBatcher = chains, ports, c.Bool(p2pFlag.Name), true, c.Bool(noBatcherFlag.Name)
	cfg.Streams, cfg.Relays, cfg.Encrypted = c.Bool(streamsFlag.Name), relays, c.Bool(encryptedFlag.Name)
	cfg.Order, cfg.BundleOrder, cfg.BundleShare, cfg.LeanGenesis = fills, order, share, c.Bool(leanGenesisFlag.Name)
	cfg.State, cfg.Archive, cfg.ABIs = state, c.Bool(archiveFlag.Name), c.StringSlice(abiFlag.Name)
	cfg.Sets, cfg.Kinds, cfg.BlockTimes = sets, kinds.Kinds, kinds.BlockTimes
	if !c.IsSet(l1BlockTimeFlag.Name) { // no rollup may be slower than L1
		for _, seconds := range kinds.BlockTimes {
			cfg.L1BlockTime = max(cfg.L1BlockTime, seconds)
		}
	}
	out := logqueue.NewPlain(c.App.Writer)
	fmt.Fprintln(out, "starting L1, execution clients, op-node, batchers and proposer; data in "+cfg.Dir)
	return devnet.Run(c.Context, cfg, func(ctx context.Context, d *devnet.Devnet) error {
		if err := writeKeys(d.GenesisDir(), d.Chains()); err != nil {
			return err
		}
		printEndpoints(out, d, logFile.Name(), cfg.NoBatcher)
		if n := c.Int(loadFlag.Name); n > 0 {
			load, err := d.StartLoad(n)
			if err != nil {
				return err
			}
			defer load.Stop()
		}
		if n := c.Int(bundlesFlag.Name); n > 0 {
			bundles, err := d.StartBundles(n)
			if err != nil {
				return err
			}
			defer bundles.Stop()
		}
		if t := c.Duration(forFlag.Name); t > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, t)
			defer cancel()
		}
		watch := d.Watch()
		defer watch.Stop()
		line := newStatusLine(out, c.App.Writer)
		defer line.end()
		for {
			select {
			case <-ctx.Done():
				return nil
			case s := <-watch.Slots():
				if c.Bool(consoleFlag.Name) {
					printConsole(ctx, d, s, line)
				}
				line.show(s, d.Chains(), waiting(ctx, d))
			}
		}
	})
}

// waiting is how many bundles wait for a slot, -1 if the sequencer does not say.
func waiting(ctx context.Context, d *devnet.Devnet) int {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	st, err := d.Operator(0).Status(ctx)
	if err != nil {
		return -1
	}
	return int(st.PendingBundles)
}

func printEndpoints(w io.Writer, d *devnet.Devnet, logFile string, noBatcher bool) {
	e := d.Endpoints()
	row := func(what, value string) { fmt.Fprintf(w, "  %-28s %s\n", what, value) }
	fmt.Fprintln(w, "\nendpoints")
	row(fmt.Sprintf("L1, chain %d", e.L1ChainID), e.L1)
	for _, id := range d.Chains() {
		row(fmt.Sprintf("rollup, chain %d", id), e.Chains[id].Gateway)
		row(fmt.Sprintf("client of chain %d", id), e.Chains[id].RPC)
		row(fmt.Sprintf("op-node of chain %d", id), e.Chains[id].Node)
		row(fmt.Sprintf("portal of chain %d, on L1", id), e.Chains[id].Portal.Hex())
		if url := e.Chains[id].DAServer; url != "" {
			row(fmt.Sprintf("DA server of chain %d", id), url)
		}
		if url := e.Chains[id].Stream; url != "" {
			row(fmt.Sprintf("Subblocks of chain %d", id), url)
		}
	}
	for i, o := range e.Operators {
		if i == 0 {
			continue // above and below
		}
		for _, id := range d.Chains() {
			row(fmt.Sprintf("operator %d, chain %d", i, id), o.Chains[id].Gateway)
		}
		row(fmt.Sprintf("operator %d, sharedseq", i), o.SharedSequencer)
		row(fmt.Sprintf("operator %d, status page", i), o.StatusPage)
	}
	row("super roots", e.Node)
	for _, set := range d.Genesis().Sets()[1:] {
		row(fmt.Sprint("super roots of ", set), e.Chains[set[0]].SuperRoots)
	}
	row("sharedseq", e.SharedSequencer)
	row("status page", e.StatusPage)
	if e.Metrics != "" {
		row("op-node's metrics", e.Metrics)
	}
	row("L1 beacon API", e.L1Beacon)
	if e.TestTokenV2 != (common.Address{}) {
		row("TokenBridge", intent.TokenBridge.Hex())
		row("its ERC-7802 token, open mint", e.TestTokenV2.Hex())
	}
	row("a local token, open mint", e.TestToken.Hex())
	row("chains' files, gossip keys", d.GenesisDir())
	fmt.Fprintln(w, "\nfunded keys, on L1 and every rollup; everybody knows them")
	account := func(key *ecdsa.PrivateKey, note string) {
		fmt.Fprintf(w, "  %s  %x%s\n", crypto.PubkeyToAddress(key.PublicKey), crypto.FromECDSA(key), note)
	}
	for i := range uint64(3) {
		account(devnet.MustUser(i).Key, "")
	}
	account(must.Get(d.Keys().Funder()), "  (of upstream's acceptance tests)")
	fmt.Fprintf(w, "  to fund another address: devnet fund --datadir %s <address>\n", d.Dir())
	if noBatcher {
		fmt.Fprintln(w, "\nno batchers run: blocks get safe with yours")
		for _, id := range d.Chains() {
			fmt.Fprintln(w, "  op-batcher "+strings.Join(d.BatcherArgs(id, must.Get(d.Keys().Batcher(id))), " "))
		}
	}
	fmt.Fprintln(w, "\nall endpoints as JSON: "+filepath.Join(d.Dir(), devnet.EndpointsFile))
	fmt.Fprintln(w, "log of all services:   "+logFile)
	fmt.Fprintln(w, "\nstop with ctrl-c")
}

// statusLine shows one line per slot: rewritten on a terminal, else one after another.
type statusLine struct {
	w        io.Writer
	terminal bool
	shown    bool
}

// newStatusLine writes to w, which passes the lines on to a destination.
func newStatusLine(w, destination io.Writer) *statusLine {
	s := &statusLine{w: w}
	if f, ok := destination.(*os.File); ok {
		info, err := f.Stat()
		s.terminal = err == nil && info.Mode()&os.ModeCharDevice != 0
	}
	return s
}

func (s *statusLine) show(slot devnet.SlotSeen, chains []uint64, bundles int) {
	line := "slot " + time.Unix(int64(slot.Slot), 0).UTC().Format("15:04:05")
	for _, id := range chains {
		b, ok := slot.Blocks[id]
		if !ok {
			line += fmt.Sprintf(" | %d left out", id)
			continue
		}
		when := "early"
		if b.Late > 0 {
			when = "late"
		}
		line += fmt.Sprintf(" | %d #%d %d tx %.2f Mgas %d ms %s", id, b.Number, b.Txs, float64(b.GasUsed)/1e6, b.Late.Abs().Milliseconds(), when)
	}
	if bundles >= 0 {
		line += fmt.Sprintf(" | %d bundles wait", bundles)
	}
	if s.terminal {
		fmt.Fprint(s.w, "\r\033[K"+line)
	} else {
		fmt.Fprintln(s.w, line)
	}
	s.shown = true
}

// keep prints a line that the next slot does not overwrite.
func (s *statusLine) keep(line string) {
	if s.terminal {
		line = "\r\033[K" + line
	}
	fmt.Fprintln(s.w, line)
}

func (s *statusLine) end() {
	if s.terminal && s.shown {
		fmt.Fprintln(s.w)
	}
}
