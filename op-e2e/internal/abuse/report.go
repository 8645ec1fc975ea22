package abuse

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// Report has a row for each abuse. The first of each network is without one.
type Report struct {
	Operators int    `json:"operators"`
	Followers int    `json:"followers"`
	Engines   string `json:"engines"`
	BlockTime uint64 `json:"blockTime"` // in seconds
	Strangers int    `json:"strangers"`
	Seconds   int    `json:"seconds"` // of each row
	CPUs      int    `json:"cpus"`
	Rows      []Row  `json:"rows"`
	// RealOperators is how many there are in the rows on real processes.
	RealOperators int `json:"realOperators,omitempty"`
	// Loss is the relayer's over all rows, and Budget what the devnet's subsidy allows in that time, in ether.
	Loss   float64 `json:"loss"`
	Budget float64 `json:"budget"`
}

// Row has what honest senders waited for during one abuse.
type Row struct {
	Abuse       string `json:"abuse"`
	Plain       Waits  `json:"plain"`     // bundles of paying senders
	Encrypted   Waits  `json:"encrypted"` // the same in envelopes
	Simulated   Waits  `json:"simulated"`
	Newcomer    Waits  `json:"newcomer"`    // an account's first bundle
	Remote      Waits  `json:"remote"`      // its first remote call
	Transaction Waits  `json:"transaction"` // or plain transaction
	HeadAge     Waits  `json:"headAge"`     // up to a block time is on time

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
type Waits struct {
	report.Spread
	Samples int `json:"samples"`
	Lost    int `json:"lost"`           // refused, failed or expired
	Told    int `json:"told,omitempty"` // refusals that have named a tip, which the user has then paid
}

func (w Waits) beside(control Waits) string {
	text := fmt.Sprintf("%.0f (%.1f×)", w.P99, w.P99/control.P99)
	if w.Lost > 0 {
		text += fmt.Sprintf(", %d of %d lost", w.Lost, w.Lost+w.Samples)
	}
	return text
}

func (w Waits) inBlocks(seconds uint64) string {
	block := float64(1000 * seconds)
	text := fmt.Sprintf("%.1f / %.1f", w.P50/block, w.P99/block)
	if w.Told > 0 {
		text += fmt.Sprintf(", %d told a tip", w.Told)
	}
	if w.Lost > 0 {
		text += fmt.Sprintf(", %d of %d lost", w.Lost, w.Lost+w.Samples)
	}
	return text
}

// Failed names the abuses during which an honest sender lost a bundle, got none through, or a chain was set aside. Times
// depend on the machine, and are not judged.
func (r *Report) Failed() string {
	var why []string
	for _, row := range r.Rows {
		judge := func(what string, w Waits) {
			if w.Lost > 0 || w.Samples == 0 {
				why = append(why, fmt.Sprintf("%s: %d %s were executed, and %d were lost: expected all to be executed", row.Abuse, w.Samples, what, w.Lost))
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
	return strings.Join(why, "; ")
}

// Print writes the report for people.
func (r *Report) Print(out io.Writer) error {
	operators := fmt.Sprint(r.Operators, " operators")
	if r.RealOperators > 0 {
		operators += fmt.Sprintf(" (%d as real processes)", r.RealOperators)
	}
	fmt.Fprintf(out, "%s on %d cores, %d strangers of each kind for %d s. p99 in ms, and its ratio to that without abuse:\n", operators, r.CPUs, r.Strangers, r.Seconds)
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "abuse\tplain bundle\tencrypted bundle\tsimulation\tnewcomer\tits remote call\tits transaction\tage of the head")
	var control Row
	for _, row := range r.Rows {
		if row.Abuse == quiet || row.Abuse == quietProcesses {
			control = row
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", row.Abuse, row.Plain.beside(control.Plain), row.Encrypted.beside(control.Encrypted),
			row.Simulated.beside(control.Simulated), row.Newcomer.beside(control.Newcomer), row.Remote.beside(control.Remote),
			row.Transaction.beside(control.Transaction), row.HeadAge.beside(control.HeadAge))
	}
	fmt.Fprintf(t, "\nWallets' remote writes until their receipts (engines: %s, followers: %d). Median / p99, in blocks of %d s:\n", r.Engines, r.Followers, r.BlockTime)
	fmt.Fprintln(t, "abuse\tnew user\treturning user\treturning, opted out\tchain set aside")
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%t\n", row.Abuse,
			row.NewWallet.inBlocks(r.BlockTime), row.Returning.inBlocks(r.BlockTime), row.OptedOut.inBlocks(r.BlockTime), row.SetAside)
	}
	fmt.Fprintf(t, "The relayer has lost %.4f ether, of a budget of %.4f.\n", r.Loss, r.Budget)
	if n := len(r.Rows); n > 0 {
		printGrowth(t, r.Rows[n-1], control)
	}
	return t.Flush()
}

func printGrowth(t io.Writer, row, control Row) {
	if len(row.Growth) == 0 {
		return
	}
	fmt.Fprintf(t, "\nGrowth in MB during %q, and (without abuse):\nprocess\tlive heap\tresident\tdisk\n", row.Abuse)
	both := func(with, without int) string {
		return fmt.Sprintf("%+.1f (%+.1f)", float64(with)/1e6, float64(without)/1e6)
	}
	for i, g := range row.Growth {
		c := control.Growth[i]
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", g.Process, both(g.Heap, c.Heap), both(g.Resident, c.Resident), both(g.Disk, c.Disk))
	}
}
