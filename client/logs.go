package client

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// RequiredLog is a log that an item's transaction has to emit, or else the bundle fails. It needs protocol version 2.
type RequiredLog struct {
	Address *common.Address `json:"address"`
	Topics  []*common.Hash  `json:"topics,omitempty"` // the log's first ones; null matches any
	Data    hexutil.Bytes   `json:"data,omitempty"`   // with which the log's data begins
}

// UnmarshalJSON refuses unknown members: a misspelt one would require less than its sender meant.
func (l *RequiredLog) UnmarshalJSON(data []byte) error {
	type plain RequiredLog
	return input.Members(data, (*plain)(l))
}

// Limits of sequence.RequiredLog, and its RLP form.
const (
	maxRequiredLogs = 128
	maxTopics       = 4
)

type requiredLog struct {
	Item    uint64
	Address common.Address
	Topics  [][]byte
	Data    []byte
}

// requiredLogs returns those of all items. It checks them, as operators could refuse an encrypted bundle only after reading it.
func (a *BundleArgs) requiredLogs() (out []requiredLog, _ error) {
	for i, it := range a.Items {
		if len(it.Logs) > 0 && (it.Relay || it.MayRevert) {
			return nil, fmt.Errorf("item %d has logs, and relay or mayRevert: only a transaction that has to succeed can require logs", i)
		}
		for j, l := range it.Logs {
			if l.Address == nil || len(l.Topics) > maxTopics {
				return nil, fmt.Errorf("log %d of item %d: expected an address, and at most %d topics", j, i, maxTopics)
			}
			encoded := requiredLog{Item: uint64(i), Address: *l.Address, Topics: make([][]byte, len(l.Topics)), Data: l.Data}
			for k, topic := range l.Topics {
				if topic != nil {
					encoded.Topics[k] = topic[:]
				}
			}
			out = append(out, encoded)
		}
	}
	if len(out) > maxRequiredLogs {
		return nil, fmt.Errorf("the items require %d logs, expected at most %d", len(out), maxRequiredLogs)
	}
	return out, nil
}
