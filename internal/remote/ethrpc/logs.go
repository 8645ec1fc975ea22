package ethrpc

import (
	"context"
	"encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/unbounded"
)

// SearchPlaces is the size of Chain.Searches. Each search has up to 10 MiB of logs here, and a part of them at the client.
const SearchPlaces = 2

// SearchLogs is eth_getLogs, for a request that has been admitted.
func (c Chain) SearchLogs(ctx context.Context, criteria Param) (logs json.RawMessage, err error) {
	inParts := false
	if criteria != nil && !unbounded.OneBlock(*criteria) {
		inParts, err = unbounded.Logs(ctx, c.Ask)
	}
	switch {
	case err != nil:
	case inParts:
		err = c.Searches.Do(ctx, func() (err error) {
			logs, err = unbounded.SearchInParts(ctx, c.Ask, *criteria)
			return err
		})
	default:
		err = c.Ask(ctx, &logs, "eth_getLogs", criteria)
	}
	return logs, unbounded.ExplainRange(err)
}
