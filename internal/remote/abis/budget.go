package abis

import (
	"fmt"
	"io"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// WriteBudget writes the lines that follow a tree of calls. It writes nothing for nil.
func WriteBudget(w io.Writer, b *client.Budget) {
	if b == nil {
		return
	}
	counts := []string{share(b.Calls, "calls"), share(b.Chains, "chains"), share(b.Bytes, "bytes")}
	if b.HomeBytes != nil {
		counts = append(counts, share(*b.HomeBytes, "bytes to the home chain"))
	}
	fmt.Fprintf(w, "  budget: %s\n", strings.Join(counts, ", "))
	var gas []string
	for _, on := range b.Gas {
		gas = append(gas, share(on.Usage, fmt.Sprint("on chain ", uint64(on.ChainID))))
	}
	if b.Search != nil {
		gas = append(gas, share(*b.Search, "in the search"))
	}
	if len(gas) > 0 {
		fmt.Fprintf(w, "  gas: %s\n", strings.Join(gas, ", "))
	}
	if b.Exceeded != "" {
		fmt.Fprintf(w, "  exceeded: %s\n", b.Exceeded)
	}
}

func share(u client.Usage, what string) string {
	return fmt.Sprintf("%d of %d %s", uint64(u.Used), uint64(u.Limit), what)
}
