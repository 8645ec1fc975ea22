package sequence

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// RequiredLog is a log that the transaction of a bundle's item has to emit. It is for contracts that catch a failure and
// succeed, as ERC-4337's EntryPoint does.
type RequiredLog struct {
	Item    uint64
	Address common.Address
	Topics  [][]byte // the log's first ones; an empty one matches any
	Data    []byte   // with which the log's data begins
}

// MaxRequiredLogs of a bundle. Each is compared with all logs of its item, and nobody pays gas for that.
const MaxRequiredLogs = 128

const maxTopics = 4

// Version returns the first protocol version that has these terms.
func (t *Terms) Version() uint64 {
	if t == nil || t.Logs == nil && t.Intent == nil {
		return protocol.V1
	}
	if t.Intent != nil && t.Intent.Version != 0 {
		return protocol.V3
	}
	return protocol.V2
}

func (t *Terms) checkLogs() error {
	if t.Logs != nil && len(t.Logs) == 0 && t.Intent == nil {
		return errors.New("its list of required logs is empty: expected it left out")
	}
	if len(t.Logs) > MaxRequiredLogs {
		return fmt.Errorf("it requires %d logs, expected at most %d", len(t.Logs), MaxRequiredLogs)
	}
	for i, l := range t.Logs {
		if i > 0 && l.Item < t.Logs[i-1].Item {
			return errors.New("its required logs are not in the order of their items")
		}
		if len(l.Topics) > maxTopics || slices.ContainsFunc(l.Topics, func(t []byte) bool { return len(t) != 0 && len(t) != common.HashLength }) {
			return fmt.Errorf("a log that item %d requires has other topics than a log can have: expected at most %d, of 32 bytes", l.Item, maxTopics)
		}
	}
	return nil
}

// CheckEmitted says whether the logs of an item's transaction have all that the terms require of it.
func (t *Terms) CheckEmitted(item int, logs []*types.Log) error {
	if t == nil {
		return nil
	}
	index := 0
	for _, want := range t.Logs {
		if want.Item != uint64(item) {
			continue
		}
		if !slices.ContainsFunc(logs, want.matches) {
			return fmt.Errorf("it did not emit its required log %d, of %s", index, want.Address)
		}
		index++
	}
	return nil
}

func (r RequiredLog) matches(l *types.Log) bool {
	if l.Address != r.Address || len(l.Topics) < len(r.Topics) {
		return false
	}
	for i, topic := range r.Topics {
		if len(topic) > 0 && !bytes.Equal(topic, l.Topics[i][:]) {
			return false
		}
	}
	return bytes.HasPrefix(l.Data, r.Data)
}
