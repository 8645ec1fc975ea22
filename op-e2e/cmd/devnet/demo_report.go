package main

import (
	"fmt"
	"math/big"
	"text/tabwriter"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// report is what the demo writes.
type report struct {
	Bundles  []bundleReport  `json:"bundles"` // the executed ones
	Reverted *revertedReport `json:"reverted,omitempty"`
	// Arbitrage: what the bundle of that name, which is among Bundles, brought.
	Arbitrage *arbitrageReport `json:"arbitrage,omitempty"`
	// Encrypted: when the encrypted arbitrage had its place, and when it could be read.
	Encrypted *rpc.Encrypted `json:"encrypted,omitempty"`
	// Wallet: a synchronous call by an ordinary transaction, which is among Bundles.
	Wallet *walletReport `json:"wallet,omitempty"`
	// FlashLoan: the same by an intent, which is among Bundles, and its losing variant.
	FlashLoan *flashReport `json:"flashLoan,omitempty"`
	// Relay: a message of a plain transaction, which the sequencer executed.
	Relay *relayReport `json:"relay,omitempty"`
	// Refund: gas that the user of one rollup got back from a bundle that profits on the other.
	Refund *refundReport `json:"refund,omitempty"`
	// SameTimestamp: every executed bundle has all its transactions at one timestamp.
	SameTimestamp bool `json:"sameTimestamp"`
	// RevertedBundleIncluded: some chain has something of the bundle that reverts.
	RevertedBundleIncluded bool `json:"revertedBundleIncluded"`
	// Safe: the chains as derived from L1 hold the first bundle's blocks.
	Safe bool `json:"safe"`
	// CrossVerified: op-supernode has verified their messages, with the same hashes, and
	// serves the super root at their timestamp.
	CrossVerified bool             `json:"crossVerified"`
	SuperRoot     common.Hash      `json:"superRoot"`
	Load          *loadReport      `json:"load,omitempty"`
	Timings       map[string]int64 `json:"timingsMs"`
	Failures      []string         `json:"failures"`
}

type bundleReport struct {
	Name         string            `json:"name"`
	Hash         common.Hash       `json:"hash"`
	Slot         uint64            `json:"slot"`
	Transactions []devnet.Executed `json:"transactions"`
}

type revertedReport struct {
	Name   string           `json:"name"`
	Hash   common.Hash      `json:"hash"`
	State  bundlepool.State `json:"state"`
	Item   uint64           `json:"item"` // the one that failed
	Reason string           `json:"reason"`
	// Unchanged: nonces and balances of everybody in it are the same as before.
	Unchanged bool `json:"unchanged"`
}

type arbitrageReport struct {
	Hash     common.Hash `json:"hash"`
	Spent    *big.Int    `json:"spent"` // these three in 10^-18 of the token that prices are in
	Received *big.Int    `json:"received"`
	Profit   *big.Int    `json:"profit"`
	// CommittedMs: from sending the bundle until its sender knew that it is in agreed blocks.
	CommittedMs int64 `json:"sendToCommittedMs"`
}

type relayReport struct {
	Transaction common.Hash `json:"transaction"` // that sent it, on the first rollup
	SentAt      uint64      `json:"sentTimestamp"`
	ExecutedAt  uint64      `json:"executedTimestamp"` // on the second one
}

type refundReport struct {
	Transaction common.Hash `json:"transaction"`
	Bundle      common.Hash `json:"bundle"`
	Gas         uint64      `json:"opGasRefund"`
}

type loadReport struct {
	PerSecond int               `json:"perSecond"`
	Sent      map[uint64]uint64 `json:"sent"` // by chain
	Slots     int               `json:"slots"`
	Missed    int               `json:"slotsWithoutAllChains"`
}

// finish prints the table and writes the report, if it has a path.
func (s *show) finish(path string) error {
	s.took("total", s.begin)
	s.table()
	if path == "" {
		return nil
	}
	if err := writeReport(path, &s.rep); err != nil {
		return err
	}
	s.say("report: %s", path)
	return nil
}

func (s *show) table() {
	fmt.Fprintln(s.out)
	w := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "bundle\tchain\tblock\tslot (UTC)\ttransaction\tresult")
	for _, b := range s.rep.Bundles {
		name := b.Name
		for _, tx := range b.Transactions {
			result := "executed"
			if tx.Status != 1 {
				result = "REVERTED"
			}
			fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\t%s\n", name, tx.Chain, tx.BlockNumber, clockOf(tx.Timestamp), short(tx.TxHash), result)
			name = ""
		}
	}
	if r := s.rep.Reverted; r != nil {
		trace := "no rollup has any of it"
		if s.rep.RevertedBundleIncluded {
			trace = "LEFT TRACES"
		}
		fmt.Fprintf(w, "%s\t-\t-\t-\t-\t%s: %s\n", r.Name, trace, r.Reason)
	}
	w.Flush()
	fmt.Fprintln(s.out)
	if r := s.rep.Arbitrage; r != nil {
		fmt.Fprintf(s.out, "arbitrage: spent %s, received %s, profit %s; %d ms from send to committed confirmation\n",
			tokens(r.Spent), tokens(r.Received), tokens(r.Profit), r.CommittedMs)
	}
	if r := s.rep.Wallet; r != nil {
		fmt.Fprintf(s.out, "ordinary transaction: %s on %d traded on %d, profit %s\n", short(r.Transaction), chainA, chainB, tokens(r.Profit))
	}
	if r := s.rep.FlashLoan; r != nil {
		fmt.Fprintf(s.out, "flash loan: borrowed %s, profit %s; verified by op-supernode: %s\n", tokens(r.Loan), tokens(r.Profit), yes(r.CrossVerified))
	}
	if r := s.rep.Relay; r != nil {
		fmt.Fprintf(s.out, "plain message: sent in slot %s, executed in slot %s\n", clockOf(r.SentAt), clockOf(r.ExecutedAt))
	}
	fmt.Fprintf(s.out, "one slot for all of a bundle: %s   derived from L1: %s   verified by op-supernode: %s\n\n",
		yes(s.rep.SameTimestamp), yes(s.rep.Safe), yes(s.rep.CrossVerified))
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "NO"
}

func ether(n uint64) *big.Int { return eth.Ether(n).ToBig() }

// tokens shows an amount of 10^-18 with two decimals, rounded down.
func tokens(amount *big.Int) string {
	cents := new(big.Int).Div(amount, big.NewInt(1e16))
	whole, rest := new(big.Int).DivMod(cents, big.NewInt(100), new(big.Int))
	return fmt.Sprintf("%d.%02d", whole, rest)
}

func clockOf(slot uint64) string { return time.Unix(int64(slot), 0).UTC().Format("15:04:05") }

func short(h common.Hash) string { return h.Hex()[:10] + "…" }
