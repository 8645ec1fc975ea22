package audit

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// isUnmarkedWalletTx says whether a bundle's steps are those of a wallet's transaction. These have a queue of their own, whose order
// depends on what only the leader knows: tickets, and the time that each chain has used.
func isUnmarkedWalletTx(run []sequence.Step) bool {
	own := slices.DeleteFunc(slices.Clone(run), func(st sequence.Step) bool { return st.Carrier })
	if len(own) != 1 || run[0].Terms != nil {
		return false
	}
	return own[0].Sync && own[0].MayRevert && !slices.ContainsFunc(own[0].Transactions, mark.In)
}
