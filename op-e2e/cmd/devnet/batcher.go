package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// batcherFile is the name under which op-shared-sequencer init writes a chain's endpoints.
const batcherFile = "op-batcher-%d.env"

var operatorDirsFlag = &cli.StringSliceFlag{
	Name: "dir", EnvVars: env("OPERATOR_DIRS"), Value: cli.NewStringSlice("/etc/op-shared-sequencer"),
	Usage: "Settings of an operator, as op-shared-sequencer init wrote them. With several, separated by commas, batchers fail over between them.",
}

func runBatchers(c *cli.Context) error {
	level, err := oplog.LevelFromString(c.String(logLevelFlag.Name))
	if err != nil {
		return fmt.Errorf("--%s: %w", logLevelFlag.Name, err)
	}
	configs := map[uint64]devnet.BatcherConfig{}
	for _, dir := range c.StringSlice(operatorDirsFlag.Name) {
		if err := readEndpoints(dir, configs); err != nil {
			return fmt.Errorf("--%s: %w", operatorDirsFlag.Name, err)
		}
	}
	keys := must.Get(genesis.DevKeys())
	ctx, end := context.WithCancelCause(c.Context)
	l := serviceLog(redact.Writer{Writer: logqueue.NewPlain(c.App.Writer)}, level)
	var running sync.WaitGroup
	for _, cfg := range configs {
		cfg.Log = l
		cfg.Ended = end
		cfg.Key, err = keys.Batcher(cfg.Chain)
		if err != nil {
			end(err)
			break
		}
		running.Go(func() { end(runBatcher(ctx, cfg)) })
	}
	running.Wait()
	end(nil)
	select {
	case <-c.Done():
		return nil
	default:
		return errors.New(redact.URLs(context.Cause(ctx).Error()))
	}
}

// readEndpoints adds an operator to the batcher of each of its chains.
func readEndpoints(dir string, configs map[uint64]devnet.BatcherConfig) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	found := false
	for _, e := range entries {
		var chain uint64
		if _, err := fmt.Sscanf(e.Name(), batcherFile, &chain); err != nil || e.Name() != fmt.Sprintf(batcherFile, chain) {
			continue
		}
		settings, err := envfile.Read(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		found = true
		if err := trust(settings["SSL_CERT_FILE"]); err != nil {
			return err
		}
		configs[chain] = devnet.BatcherConfig{
			Chain: chain, L1: settings["OP_BATCHER_L1_ETH_RPC"],
			Engines:  append(configs[chain].Engines, strings.Split(settings["OP_BATCHER_L2_ETH_RPC"], ",")...),
			Nodes:    append(configs[chain].Nodes, strings.Split(settings["OP_BATCHER_ROLLUP_RPC"], ",")...),
			Builders: append(configs[chain].Builders, strings.FieldsFunc(settings["OP_BATCHER_THROTTLE_ADDITIONAL_ENDPOINTS"], func(c rune) bool { return c == ',' })...),
			AltDA: altda.CLIConfig{
				Enabled: settings["OP_BATCHER_ALTDA_ENABLED"] == "true", DAServerURL: settings["OP_BATCHER_ALTDA_DA_SERVER"], GenericDA: settings["OP_BATCHER_ALTDA_DA_SERVICE"] == "true",
			},
		}
	}
	if !found {
		return fmt.Errorf("%s has no op-batcher-<chain>.env: expected the settings that op-shared-sequencer init writes", dir)
	}
	return nil
}

// trust does what the variable SSL_CERT_FILE does, for several files. op-batcher uses the default transport.
func trust(file string) error {
	if file == "" {
		return nil
	}
	certificates, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	t := http.DefaultTransport.(*http.Transport)
	if t.TLSClientConfig == nil || t.TLSClientConfig.RootCAs == nil {
		roots, err := x509.SystemCertPool()
		if err != nil {
			return err
		}
		t.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(certificates) {
		return fmt.Errorf("%s has no certificate: expected PEM", file)
	}
	return nil
}

func runBatcher(ctx context.Context, cfg devnet.BatcherConfig) error {
	chain, err := awaitSequencer(ctx, cfg)
	if err != nil {
		return err
	}
	if want := chain.Genesis.SystemConfig.BatcherAddr; want != crypto.PubkeyToAddress(cfg.Key.PublicKey) {
		return fmt.Errorf("chain %d was not made by devnet genesis: run op-batcher with the key of %s", cfg.Chain, want)
	}
	b, err := devnet.StartBatcher(ctx, cfg)
	if err != nil {
		return err
	}
	<-ctx.Done()
	return b.Stop(ctx)
}

// awaitSequencer waits until one of the operators sequences, as op-batcher would end before that.
func awaitSequencer(ctx context.Context, cfg devnet.BatcherConfig) (*rollup.Config, error) {
	for try := 0; ; try++ {
		chain, err := activeChain(ctx, cfg.Nodes[try%len(cfg.Nodes)])
		if err == nil {
			return chain, nil
		}
		if try%30 == 0 {
			cfg.Log.Warn("Waiting for an operator that sequences", "chain", cfg.Chain, "err", err)
		}
		if !generator.Sleep(ctx, time.Second) {
			return nil, ctx.Err()
		}
	}
}

func activeChain(ctx context.Context, url string) (*rollup.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var active bool
	if err := askOnce(ctx, url, &active, "admin_sequencerActive"); err != nil {
		return nil, err
	}
	if !active {
		return nil, fmt.Errorf("admin_sequencerActive is false at %s", url)
	}
	chain := new(rollup.Config)
	return chain, askOnce(ctx, url, chain, "optimism_rollupConfig")
}
