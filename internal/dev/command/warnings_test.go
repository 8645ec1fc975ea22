package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestIntentOfANewUserHasNoWarning(t *testing.T) {
	r := start(t)
	calls := []any{map[string]any{"chainId": "0x385", "to": intent.RouterV2, "data": hexutil.Bytes(devtest.Encode("version()"))}}
	simulated := devtest.Ask[struct {
		Failure  *client.Failure
		Warnings []string
	}](r.sequencer, "sharedseq_simulateIntent", map[string]any{"user": r.Accounts[6].Address, "version": "0x2", "calls": calls})
	require.Contains(t, simulated.Failure.Reason, "NoAccount")
	require.Empty(t, simulated.Warnings)
}
