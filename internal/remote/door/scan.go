package door

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/recovered"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

const (
	// maxBatch is the most calls that any of the servers takes in a request.
	maxBatch = 1000
	// maxCheck is the size of the largest check: a transaction's access list in hex.
	maxCheck = 320 << 10
	// maxMethod is longer than the name of any.
	maxMethod = 64
)

var (
	// ofClients are what an execution client or a balancer asks, as often as it needs to.
	ofClients = []string{"supervisor_checkAccessList", "interop_checkAccessList", "admin_getFailsafeEnabled", "health_status"}
	// ofStatus are what the command status asks.
	ofStatus = []string{"sharedseq_status", "sharedseq_operators", "sharedseq_evidence", "sharedseq_protocol", "sharedseq_registry"}
)

// byPrefix has the class of other methods. The first match counts.
var byPrefix = []struct {
	class    overload.Class
	prefixes []string
}{
	{overload.Send, []string{"eth_sendRaw", "sharedseq_send", "sharedseq_cancel", "sharedseq_submit"}},
	{overload.Simulation, []string{
		"eth_call", "eth_estimate", "eth_simulate", "eth_create", "eth_fill", "eth_getLogs", "eth_getFilterLogs", "eth_newFilter", "eth_getProof",
		"eth_getBlockAccessList", "sharedseq_call", "sharedseq_simulate", "sharedseq_certificate", "sharedseq_trace",
	}},
	{overload.Read, []string{"eth_", "net_", "web3_", "sharedseq_", "session_"}},
}

// classify returns the class of a call of some size, and whether it counts against a quota.
func classify(method string, size int) (_ overload.Class, counts bool) {
	switch {
	case size <= maxCheck && slices.Contains(ofClients, method):
		return overload.Check, false
	case size <= maxCheck && slices.Contains(ofStatus, method):
		return overload.Check, true
	}
	for _, row := range byPrefix {
		if slices.ContainsFunc(row.prefixes, func(p string) bool { return strings.HasPrefix(method, p) }) {
			return row.class, true
		}
	}
	return overload.Simulation, true
}

// scan returns the lowest class of a request's calls, and how many of them count against a quota. It is no parser, which would
// cost what the door is to save: a request that misleads it gains only the seat in which it is parsed.
func scan(request []byte) (class overload.Class, counted int) {
	class, calls, rest := overload.Check, 0, request
	for ; calls < maxBatch; calls++ {
		var found bool
		_, rest, found = bytes.Cut(rest, []byte(`"method"`))
		if !found {
			break
		}
		name, _, _ := bytes.Cut(bytes.TrimLeft(rest[:min(len(rest), maxMethod)], ": \t\r\n\""), []byte{'"'})
		of, counts := classify(string(name), len(request))
		class = min(class, of)
		if counts {
			counted++
		}
	}
	if calls == 0 {
		return overload.Simulation, 1
	}
	return class, counted
}

// A transaction in hex has at least a signature, and at most the size that mempools take.
const minSigned, maxSigned = 2 * 65, 2 * (128 << 10)

// pays charges a send to the credit of its first transaction's sender, and says whether that has covered its bytes and gas.
func pays(book *credit.Book, send []byte) bool {
	for text := range bytes.SplitSeq(send, []byte{'"'}) {
		if len(text) < minSigned {
			continue
		}
		text = bytes.TrimPrefix(text, []byte("0x"))
		if len(text) > maxSigned {
			return false
		}
		raw, err := hex.AppendDecode(nil, text)
		if err != nil {
			return false
		}
		tx, signed := intake.Decode(raw)
		if !signed {
			return false
		}
		sender, err := recovered.InPassing(tx.ChainId(), tx)
		return err == nil && book.Spend(credit.Sends, credit.Work{sender: uint64(len(send)) + min(tx.Gas(), 1<<32)}) == 0
	}
	return false
}
