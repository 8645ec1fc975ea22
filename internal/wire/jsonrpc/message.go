package jsonrpc

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/segmentio/encoding/json"
)

// message is a request or an answer. It implements rpc.RecordedMsg.
type message struct {
	ID     uint64          `json:"id"` // no call has 0
	Result json.RawMessage `json:"result"`
	Error  *rpc.JsonError  `json:"error"`

	method string
	params json.RawMessage
}

func (m *message) MsgIsNotification() bool    { return false }
func (m *message) MsgIsResponse() bool        { return m.method == "" }
func (m *message) MsgID() json.RawMessage     { return strconv.AppendUint(nil, m.ID, 10) }
func (m *message) MsgMethod() string          { return m.method }
func (m *message) MsgParams() json.RawMessage { return m.params }
func (m *message) MsgError() *rpc.JsonError   { return m.Error }
func (m *message) MsgResult() json.RawMessage { return m.Result }

// encode numbers the calls from first on.
func encode(calls []rpc.BatchElem, first uint64, batch bool) (text []byte, requests []message, err error) {
	text = append(make([]byte, 0, 256*len(calls)), '[')
	requests = make([]message, len(calls))
	for i, call := range calls {
		r := &requests[i]
		*r = message{ID: first + uint64(i), method: call.Method}
		text = strconv.AppendUint(append(text, `{"jsonrpc":"2.0","id":`...), r.ID, 10)
		text = json.AppendEscape(append(text, `,"method":`...), call.Method, 0)
		if call.Args != nil {
			text = append(text, `,"params":`...)
			start := len(text)
			if text, err = json.Append(text, call.Args, 0); err != nil {
				return nil, nil, fmt.Errorf("encoding the arguments of %s: %w", call.Method, err)
			}
			r.params = text[start:len(text):len(text)]
		}
		text = append(text, "},"...)
	}
	text = text[:len(text)-1]
	if !batch {
		return text[1:], requests, nil
	}
	return append(text, ']'), requests, nil
}

// parse reads one answer, or a batch. Their results are parts of the text.
func parse(text []byte) (answers []message, err error) {
	var into any = &answers
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		answers = make([]message, 1)
		into = &answers[0]
	}
	rest, err := json.Parse(text, into, json.DontCopyRawMessage)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow an answer", len(rest))
	}
	return answers, err
}

func (m *message) decode(result any) error {
	switch raw, isRaw := result.(*json.RawMessage); {
	case m.Error != nil:
		return m.Error
	case len(m.Result) == 0:
		return rpc.ErrNoResult
	case isRaw:
		*raw = m.Result
	case result != nil:
		return json.Unmarshal(m.Result, result)
	}
	return nil
}
