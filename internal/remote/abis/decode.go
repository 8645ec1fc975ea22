package abis

import (
	"bytes"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/abi"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

const (
	maxData = 4 << 10 // that is decoded: nested arrays can share their bytes, and so unfold to far more
	maxText = 300     // characters of one list
)

// Decode adds words to what it knows of an execution.
func (s *Set) Decode(e *client.Execution) {
	s.frames(e.Calls)
	s.frames(e.Hops)
	if e.Abort != nil {
		s.revert(e.Abort.Data, &e.Abort.Reason)
	}
}

func (s *Set) frames(frames []client.Frame) {
	for i := range frames {
		f := &frames[i]
		switch line, logs := Console(f); {
		case logs:
			f.Function = "console.log: " + line
		case f.To == routerSignal: // its data has no selector
		case len(f.Input) >= 4 && !strings.HasPrefix(f.Type, "CREATE"):
			s.call(f)
		}
		if f.Error != "" {
			s.revert(f.Output, &f.RevertReason)
		}
		for i := range f.Logs {
			f.Logs[i].Event = s.event(&f.Logs[i])
		}
		s.frames(f.Calls)
	}
}

// call leaves a result as it is if contracts with that function read it differently.
func (s *Set) call(f *client.Frame) {
	results := map[string]bool{}
	for _, m := range s.functions[[4]byte(f.Input)] {
		f.Function = m.RawName + "(…)"
		if values, ok := unpack(m.Inputs, f.Input[4:]); ok {
			f.Function = m.RawName + "(" + list(values) + ")"
		}
		if values, ok := unpack(m.Outputs, f.Output); ok && f.Error == "" {
			if again, _ := m.Outputs.Pack(values...); bytes.Equal(again, f.Output) {
				f.Result = list(values)
				results[f.Result] = true
			}
		}
	}
	if len(results) > 1 {
		f.Result = ""
	}
}

// revert replaces the hex of an error in a reason. The routers' errors have an explanation already.
func (s *Set) revert(data []byte, reason *string) {
	if _, explained := intent.Explain(data); explained || len(data) < 4 {
		return
	}
	for _, e := range s.errors[[4]byte(data)] {
		before, _, found := strings.Cut(*reason, fmt.Sprintf("error %#x", data[:4]))
		if values, ok := unpack(e.Inputs, data[4:]); ok && found {
			*reason = before + e.Name + "(" + list(values) + ")"
			return
		}
	}
}

func (s *Set) event(l *client.FrameLog) string {
	if len(l.Topics) == 0 {
		return ""
	}
	for _, e := range s.events[l.Topics[0]] {
		plain, ok := unpack(e.Inputs, l.Data)
		topics := l.Topics[1:]
		if !ok || len(plain)+len(topics) != len(e.Inputs) {
			continue
		}
		values := make([]any, len(e.Inputs))
		for i, in := range e.Inputs {
			if !in.Indexed {
				values[i], plain = plain[0], plain[1:]
				continue
			}
			// Of a string, an array or a struct, a topic has only the hash.
			if v, ok := unpack(abi.Arguments{{Type: in.Type}}, topics[0][:]); ok && in.Type.T != abi.TupleTy && in.Type.T != abi.ArrayTy {
				values[i] = v[0]
			} else {
				values[i] = topics[0]
			}
			topics = topics[1:]
		}
		return e.RawName + "(" + list(values) + ")"
	}
	return ""
}

func unpack(args abi.Arguments, data []byte) (values []any, ok bool) {
	defer func() { _ = recover() }() // the library trusts some offsets, which any contract can choose
	values, err := args.Unpack(data[:min(len(data), maxData):min(len(data), maxData)])
	return values, err == nil
}

// list writes values as Solidity does.
func list(values []any) string {
	var out string
	for i, v := range values {
		if i > 0 {
			out += ", "
		}
		if out += literal(v); len(out) > maxText {
			return strings.ToValidUTF8(out[:maxText], "") + "…"
		}
	}
	return out
}

func literal(value any) string {
	if s, ok := value.(fmt.Stringer); ok {
		return s.String()
	}
	var parts []any
	switch v := reflect.ValueOf(value); v.Kind() {
	case reflect.String:
		return strconv.Quote(v.String())
	case reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Field(i).Interface())
		}
		return "(" + list(parts) + ")"
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return fmt.Sprintf("0x%x", value)
		}
		for i := range v.Len() {
			parts = append(parts, v.Index(i).Interface())
		}
		return "[" + list(parts) + "]"
	}
	return fmt.Sprint(value)
}
