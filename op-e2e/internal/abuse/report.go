package abuse

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/wallet"
)

// Report has a row for each abuse. The first of each network is without one.
type Report struct {
	Operators int    `json:"operators"`
	Followers int    `json:"followers"`
	Engines   string `json:"engines"`
	BlockTime uint64 `json:"blockTime"` // in seconds
	Strangers int    `json:"strangers"`
	CPUs      int    `json:"cpus"`
	Rows      []Row  `json:"rows"`
	// RealOperators is how many there are in the rows on real processes.
	RealOperators int `json:"realOperators,omitempty"`
	// Loss is the relayer's over all rows, and Budget what the devnet's subsidy allows in that time, in ether.
	Loss   float64 `json:"loss"`
	Budget float64 `json:"budget"`
	// Overload is the row of honest overload.
	Overload *overload.Report `json:"overload,omitempty"`
	// Broken is why some of the chosen rows are missing.
	Broken string `json:"broken,omitempty"`
}

// Row has what honest senders waited for during one abuse.
type Row struct {
	Abuse       string  `json:"abuse"`
	Seconds     float64 `json:"seconds"`
	Plain       Waits   `json:"plain"`     // bundles of paying senders
	Encrypted   Waits   `json:"encrypted"` // the same in envelopes
	Simulated   Waits   `json:"simulated"`
	Newcomer    Waits   `json:"newcomer"`    // an account's first bundle
	Remote      Waits   `json:"remote"`      // its first remote call
	Transaction Waits   `json:"transaction"` // or plain transaction
	HeadAge     Waits   `json:"headAge"`     // up to a block time is on time

	// Remote writes at one gateway, which in a set is a follower's.
	NewWallet Waits `json:"newWallet"`
	Returning Waits `json:"returning"` // of wallets that have paid before
	OptedOut  Waits `json:"optedOut"`  // the same, which opt out of running alone
	// SetAside says that an operator has set a chain aside as slow.
	SetAside bool `json:"setAside"`
	// Growth is that of each process during the row. A devnet's rows have none.
	Growth []Footprint `json:"growth,omitempty"`
}

// Footprint is what a process holds, or by how much that has grown, in bytes.
type Footprint struct {
	Process  string `json:"process"`
	Heap     int    `json:"heap"`     // live; 0 for op-reth
	Resident int    `json:"resident"` // with garbage, and with caches outside the heap
	Disk     int    `json:"disk"`
}

// Waits are in milliseconds.
type Waits = wallet.Waits

func beside(w, control Waits) string {
	return fmt.Sprintf("%.0f (%.1f×)%s", w.P99, w.P99/control.P99, w.Mishaps())
}

// Failed names the rows in which an honest sender lost what was accepted or got nothing through, or in which a chain was set aside.
// A refusal fails too, unless the row is meant to exceed the capacity. Times depend on the machine, and are not judged.
func (r *Report) Failed() string {
	var why []string
	for _, row := range r.Rows {
		judge := func(what string, w Waits) {
			wronglyRefused := w.Refused > 0 && row.Abuse != allAtOnce
			if w.Lost > 0 || w.Samples == 0 || wronglyRefused {
				why = append(why, fmt.Sprintf("%s: %d %s were executed, %d were refused, and %d were lost", row.Abuse, w.Samples, what, w.Refused, w.Lost))
			}
			if w.LastLoss != "" {
				why = append(why, "the last of those was "+w.LastLoss)
			}
		}
		judge("plain bundles", row.Plain)
		judge("encrypted bundles", row.Encrypted)
		judge("bundles of newcomers", row.Newcomer)
		judge("remote calls of newcomers", row.Remote)
		judge("plain transactions", row.Transaction)
		judge("remote writes of new wallets", row.NewWallet)
		judge("remote writes of returning wallets", row.Returning)
		judge("remote writes that opt out", row.OptedOut)
		if row.SetAside {
			why = append(why, row.Abuse+": a chain was set aside as slow")
		}
	}
	if r.Loss > r.Budget {
		why = append(why, fmt.Sprintf("the relayer has lost %g ether: expected at most its budget of %g", r.Loss, r.Budget))
	}
	if r.Overload != nil {
		for _, failure := range r.Overload.Failures() {
			why = append(why, honestOverload+": "+failure)
		}
	}
	if r.Broken != "" {
		why = append(why, r.Broken)
	}
	return strings.Join(why, "; ")
}

// Print writes the report for people.
func (r *Report) Print(out io.Writer) (err error) {
	if len(r.Rows) > 0 {
		err = r.printRows(out)
	}
	if r.Overload != nil {
		fmt.Fprintln(out)
		r.Overload.Print(out)
	}
	return err
}

func (r *Report) printRows(out io.Writer) error {
	operators := fmt.Sprint(r.Operators, " operators")
	if r.RealOperators > 0 {
		operators += fmt.Sprintf(" (%d as real processes)", r.RealOperators)
	}
	fmt.Fprintf(out, "%s on %d cores, %d strangers of each kind. p99 in ms, and its ratio to that without abuse:\n", operators, r.CPUs, r.Strangers)
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "abuse\ts\tplain bundle\tencrypted bundle\tsimulation\tnewcomer\tits remote call\tits transaction\tage of the head")
	var control Row
	for _, row := range r.Rows {
		if row.Abuse == quiet || row.Abuse == quietProcesses {
			control = row
		}
		fmt.Fprintf(t, "%s\t%.0f\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", row.Abuse, row.Seconds, beside(row.Plain, control.Plain), beside(row.Encrypted, control.Encrypted),
			beside(row.Simulated, control.Simulated), beside(row.Newcomer, control.Newcomer), beside(row.Remote, control.Remote),
			beside(row.Transaction, control.Transaction), beside(row.HeadAge, control.HeadAge))
	}
	fmt.Fprintf(t, "\nWallets' remote writes until their receipts (engines: %s, followers: %d). Median / p99, in blocks of %d s:\n", r.Engines, r.Followers, r.BlockTime)
	fmt.Fprintln(t, "abuse\tnew user\treturning user\treturning, opted out\tchain set aside")
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%t\n", row.Abuse,
			row.NewWallet.InBlocks(r.BlockTime), row.Returning.InBlocks(r.BlockTime), row.OptedOut.InBlocks(r.BlockTime), row.SetAside)
	}
	fmt.Fprintf(t, "The relayer has lost %.4f ether, of a budget of %.4f.\n", r.Loss, r.Budget)
	printGrowth(t, r.Rows[len(r.Rows)-1], control)
	return t.Flush()
}

func printGrowth(t io.Writer, row, control Row) {
	if len(row.Growth) == 0 {
		return
	}
	fmt.Fprintf(t, "\nGrowth in MB during %q, and (in %.0f s without abuse):\nprocess\tlive heap\tresident\tdisk\n", row.Abuse, control.Seconds)
	both := func(with, without int) string {
		return fmt.Sprintf("%+.1f (%+.1f)", float64(with)/1e6, float64(without)/1e6)
	}
	for i, g := range row.Growth {
		c := control.Growth[i]
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", g.Process, both(g.Heap, c.Heap), both(g.Resident, c.Resident), both(g.Disk, c.Disk))
	}
}
