// Command example sends a bundle with a transfer on each of some chains, and waits until it is executed.
//
//	PRIVATE_KEY=0x… example [-print] <sharedseq RPC> <RPC of a chain>…
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func main() {
	printOnly := flag.Bool("print", false, "print the bundle for sharedseq, and do not send it")
	flag.Parse()
	if flag.NArg() < 2 {
		log.Fatal("expected the URL of an operator's sharedseq RPC, and one for each chain")
	}
	if err := run(flag.Arg(0), flag.Args()[1:], *printOnly); err != nil {
		log.Fatal(err)
	}
}

func run(operatorURL string, chainURLs []string, printOnly bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	key, err := crypto.ToECDSA(common.FromHex(os.Getenv("PRIVATE_KEY")))
	if err != nil {
		return fmt.Errorf("PRIVATE_KEY: %w: expected the key of a funded account, in hex", err)
	}
	operator, err := client.Dial(ctx, operatorURL)
	if err != nil {
		return err
	}
	defer operator.Close()
	tips, _ := operator.SuggestTips(ctx) // an older operator has none
	var bundle client.BundleArgs
	for _, url := range chainURLs {
		item, err := transfer(ctx, url, key, tips)
		if err != nil {
			return fmt.Errorf("making a transfer for %s: %w", url, err)
		}
		bundle.Items = append(bundle.Items, item)
	}
	unmarked, err := operator.SignBundle(ctx, &bundle, client.MarkOptions{})
	if err != nil {
		return err
	}
	for _, u := range unmarked {
		log.Printf("a leader could run item %d alone: %s", u.Item, u.Reason)
	}
	if printOnly {
		return json.NewEncoder(os.Stdout).Encode(bundle)
	}
	sent, err := operator.SendBundle(ctx, bundle)
	if err != nil {
		return err
	}
	status, err := operator.WaitBundle(ctx, sent.BundleHash)
	if err != nil {
		return err
	}
	if status.State != client.Executed && status.State != client.Safe {
		return fmt.Errorf("bundle %s is %s: %+v", sent.BundleHash, status.State, status.Failure)
	}
	fmt.Printf("%s executed in slot %d\n", sent.BundleHash, *status.Slot)
	return nil
}
