package anvil

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

func (n *Node) increaseTime(r *request) (any, error) {
	var seconds input.Number
	if err := r.decode(1, &seconds); err != nil {
		return nil, err
	}
	offset, err := n.net.Clock.Increase(uint64(seconds))
	return offset, invalid(err)
}

// millisecondsFrom is where setTime takes a number for milliseconds, as Date.now gives them.
const millisecondsFrom = 1e12

func (n *Node) setTime(r *request) (any, error) {
	var timestamp input.Number
	if err := r.decode(1, &timestamp); err != nil {
		return nil, err
	}
	if timestamp > millisecondsFrom {
		timestamp /= 1000
	}
	ahead, err := n.net.Clock.Set(uint64(timestamp))
	return ahead, invalid(err)
}

func (n *Node) setNextBlockTimestamp(r *request) (any, error) {
	var timestamp input.Number
	if err := r.decode(1, &timestamp); err != nil {
		return nil, err
	}
	return nil, invalid(n.net.Clock.Pin(uint64(timestamp)))
}

func (n *Node) setBlockTimestampInterval(r *request) (any, error) {
	var seconds input.Number
	if err := r.decode(1, &seconds); err != nil {
		return nil, err
	}
	if seconds == 0 {
		return nil, ethrpc.Invalid("an interval of 0 seconds: expected at least 1, as each block is later than its parent")
	}
	_, err := n.net.Clock.SetInterval(uint64(seconds))
	return nil, invalid(err)
}

func (n *Node) removeBlockTimestampInterval(*request) (any, error) {
	former, err := n.net.Clock.SetInterval(0)
	return former != 0, err
}
