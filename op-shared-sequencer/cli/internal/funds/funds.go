// Package funds writes a registry's bonds and pay for people.
package funds

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Ether writes an amount, which an RPC may have left out.
func Ether(wei *hexutil.Big) string {
	if wei == nil {
		return "-"
	}
	return input.FormatEther(wei.ToInt())
}

// WriteAccounts writes a table, or nothing if there are no accounts.
func WriteAccounts(b *strings.Builder, accounts []client.Account) {
	if len(accounts) == 0 {
		return
	}
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "OPERATOR\tBOND\tSTATUS\tOWED\tHOLDER\tADDRESS")
	for _, a := range accounts {
		status := a.Status
		if a.WithdrawableAt != 0 {
			status += ", free from " + time.Unix(int64(a.WithdrawableAt), 0).UTC().Format(time.DateTime) + " UTC"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", inert.Line(a.Name), Ether(a.Bond), status, Ether(a.Owed), a.Holder, a.Address)
	}
	_ = w.Flush()
}
