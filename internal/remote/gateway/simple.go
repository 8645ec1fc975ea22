package gateway

import (
	"bytes"
	"context"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const (
	// simplePlaces bounds the memory of the calls that run in op-node. Most of them wait for a request that they share.
	simplePlaces = 64
	// maxSimple is the size of the largest such call, in JSON.
	maxSimple = 64 << 10
)

// simpleCaller is an engine.Front that has the head's state in this process.
type simpleCaller interface {
	SimpleCall(ctx context.Context, watch common.Address, call ethereum.CallMsg) (_ engine.WatchedCall, answered bool)
}

// callHere has an engine in this process answer and judge an eth_call in one run. It is false if the client has to.
func (s *server) callHere(ctx context.Context, q question) (local, bool) {
	here, able := s.front(ctx).Front.(simpleCaller)
	if !able {
		return local{}, false
	}
	call, simple := simpleCall(q)
	if !simple {
		return local{}, false
	}
	out := inPlace(ctx, s.link.simple, func() (out local) {
		_ = s.link.guard(ctx, func(ctx context.Context) error { // the way by the client reports its trouble
			if run, answered := here.SimpleCall(ctx, synccall.Want, call); answered {
				out = local{verdict: verdictOf(evidence{exact: true, reached: run.Reaches}), result: run.Result}
			}
			return nil
		})
		return out
	})
	if out.verdict == remote { // which has ended the run, also on a chain without remote calls
		return out, verdictOf(s.given(q, nil)) == unknown
	}
	return out, out.verdict == plain || out.err != nil
}

// simpleCall is false for all that clients may read in different ways, such as other fields, nulls, or a field that comes twice.
func simpleCall(q question) (call ethereum.CallMsg, simple bool) {
	atLatest := q.block == nil || bytes.Equal(*q.block, *latestTag)
	overrides := q.state != nil || q.header != nil
	small := q.call != nil && len(*q.call) <= maxSimple
	if !atLatest || overrides || !small {
		return call, false
	}
	var fields map[string]string
	if json.Unmarshal(*q.call, &fields) != nil || fields == nil {
		return call, false
	}
	const quotesOfAField = 4
	if bytes.Count(*q.call, []byte{'"'}) != quotesOfAField*len(fields) || bytes.ContainsRune(*q.call, '\\') {
		return call, false
	}
	data, hasData := fields["data"]
	input, hasInput := fields["input"]
	if hasData && hasInput && data != input {
		return call, false
	}
	for name, text := range fields {
		if !readField(&call, name, text) {
			return call, false
		}
	}
	return call, true
}

func readField(into *ethereum.CallMsg, name, text string) (ok bool) {
	if !strings.HasPrefix(text, "0x") {
		return false
	}
	var err error
	switch name {
	case "from":
		err = into.From.UnmarshalText([]byte(text))
	case "to":
		into.To = new(common.Address)
		err = into.To.UnmarshalText([]byte(text))
	case "data", "input":
		into.Data, err = hexutil.Decode(text)
	case "value":
		into.Value, err = hexutil.DecodeBig(text)
	case "gas":
		into.Gas, err = hexutil.DecodeUint64(text)
		return err == nil && into.Gas > 0
	default:
		return false
	}
	return err == nil
}
