package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// fundTime bounds the wait for one chain.
const fundTime = time.Minute

var (
	etherFlag   = &cli.StringFlag{Name: "ether", EnvVars: env("ETHER"), Value: "100", Usage: "How much to give on each chain."}
	fundDirFlag = &cli.StringFlag{Name: dataDirFlag.Name, EnvVars: env("DATADIR"), Usage: "Directory of the devnet, which has its endpoints. Default: the ports and chains of the other flags."}

	fundCommand = &cli.Command{
		Name: "fund", Usage: "give an address ether on L1 and every rollup of a devnet that runs", ArgsUsage: "<address>",
		Flags: []cli.Flag{etherFlag, fundDirFlag, chainsFlag, l1PortFlag, l2PortFlag}, Action: fund,
	}
)

func fund(c *cli.Context) error {
	if c.NArg() != 1 || !common.IsHexAddress(c.Args().First()) {
		return errors.New("whom to fund: expected one address, 0x and 40 hex digits, after the flags")
	}
	to := common.HexToAddress(c.Args().First())
	wei, err := parseEther(c.String(etherFlag.Name))
	if err != nil {
		return err
	}
	urls, err := fundEndpoints(c)
	if err != nil {
		return err
	}
	key := must.Get(must.Get(genesis.DevKeys()).Funder())
	var errs []error
	for _, url := range urls {
		chain, err := transfer(c.Context, url, devnet.NewAccount(key), to, wei)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", url, err))
			continue
		}
		fmt.Fprintf(c.App.Writer, "chain %d: gave %s ether to %s\n", chain, c.String(etherFlag.Name), to)
	}
	return errors.Join(errs...)
}

// parseEther returns an amount in wei.
func parseEther(s string) (*big.Int, error) {
	ether, ok := new(big.Rat).SetString(s)
	if ok && ether.Sign() > 0 && ether.Cmp(big.NewRat(1e6, 1)) <= 0 {
		if wei := ether.Mul(ether, big.NewRat(params.Ether, 1)); wei.IsInt() {
			return wei.Num(), nil
		}
	}
	return nil, fmt.Errorf("--%s: %q: expected more than 0 and at most 1000000, such as 0.5", etherFlag.Name, s)
}

// fundEndpoints returns the RPCs of the rollups, then that of L1.
func fundEndpoints(c *cli.Context) (urls []string, _ error) {
	if dir := c.String(fundDirFlag.Name); dir != "" {
		e, err := devnet.ReadEndpoints(dir)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", fundDirFlag.Name, err)
		}
		for _, id := range slices.Sorted(maps.Keys(e.Chains)) {
			urls = append(urls, e.Chains[id].RPC)
		}
		return append(urls, e.L1), nil
	}
	chains, err := parseChains(c.String(chainsFlag.Name))
	if err != nil {
		return nil, err
	}
	const local = "http://127.0.0.1:%d"
	for i := range chains {
		urls = append(urls, fmt.Sprintf(local, c.Int(l2PortFlag.Name)+i))
	}
	return append(urls, fmt.Sprintf(local, c.Int(l1PortFlag.Name))), nil
}

// transfer sends ether, and waits until the latest block has it. It returns the chain's ID.
func transfer(ctx context.Context, url string, from devnet.Account, to common.Address, wei *big.Int) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, fundTime)
	defer cancel()
	node, err := ethclient.DialContext(ctx, url)
	if err != nil {
		return 0, err
	}
	defer node.Close()
	id, err := node.ChainID(ctx)
	if err != nil {
		return 0, fmt.Errorf("expected a devnet that runs, or its --%s: %w", fundDirFlag.Name, err)
	}
	nonce, err := node.PendingNonceAt(ctx, from.Address)
	if err != nil {
		return 0, err
	}
	tip, err := node.SuggestGasTipCap(ctx)
	if err != nil {
		return 0, err
	}
	// Enough gas for a contract that takes it, such as a smart account.
	tx, err := from.Sign(devnet.Tx{Chain: id.Uint64(), Nonce: nonce, Gas: 200_000, To: to, Value: wei, Tip: tip})
	if err != nil {
		return 0, err
	}
	if err := node.SendTransaction(ctx, tx); err != nil {
		return 0, err
	}
	for ctx.Err() == nil {
		// A receipt alone may be of a block that is still open.
		used, _ := node.NonceAt(ctx, from.Address, nil)
		receipt, err := node.TransactionReceipt(ctx, tx.Hash())
		switch {
		case err != nil || used <= nonce:
			time.Sleep(100 * time.Millisecond)
		case receipt.Status != types.ReceiptStatusSuccessful:
			return 0, fmt.Errorf("transaction %s reverted: %s takes no ether", tx.Hash(), to)
		default:
			return id.Uint64(), nil
		}
	}
	return 0, fmt.Errorf("transaction %s is in no block: %w", tx.Hash(), ctx.Err())
}
