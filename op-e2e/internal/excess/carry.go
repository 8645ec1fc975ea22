package excess

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

type object = map[string]any

// call is one of JSON-RPC.
type call struct {
	method string
	params []any
}

func callOf(method string, params ...any) call { return call{method, params} }

// carriage is how a call is sent.
type carriage struct {
	socket   bool
	batch    int           // copies of the call in each message; 0: it is single
	messages int           // further ones on the same WebSocket
	size     int           // white space brings a message to so many bytes
	readsIn  time.Duration // after so long
	hangsUp  bool          // then, without reading
}

var (
	overHTTP   = carriage{}
	overSocket = carriage{socket: true}
)

func (c carriage) times(batch int) carriage {
	c.batch = batch
	return c
}

func (c carriage) encode(what call) []byte {
	params := must.Get(json.Marshal(append([]any{}, what.params...)))
	var calls [][]byte
	for id := range max(c.batch, 1) {
		calls = append(calls, fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%d,"method":%q,"params":%s}`, id, what.method, params))
	}
	text := bytes.Join(calls, []byte(","))
	if c.batch > 0 {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return append(bytes.Repeat([]byte(" "), max(0, c.size-len(text))), text...)
}

// outcome is what a caller has got.
type outcome struct {
	status  int // of HTTP, or the code with which a WebSocket was closed
	bytes   int
	answers []answer
}

// answer keeps only the start of what is large.
type answer struct {
	result  string
	code    int // 0: it has a result
	message string
}

const kept = 1000

func (o *outcome) add(text []byte) error {
	o.bytes += len(text)
	var all []struct {
		Result json.RawMessage
		Error  *struct {
			Code    int
			Message json.RawMessage
		}
	}
	if !bytes.HasPrefix(text, []byte("[")) {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	if _, err := json.Parse(text, &all, json.ZeroCopy); err != nil {
		return fmt.Errorf("the answer %.100q: %w", text, err)
	}
	start := func(text []byte) string { return string(text[:min(len(text), kept)]) }
	for _, a := range all {
		switch {
		case a.Error != nil:
			o.answers = append(o.answers, answer{code: a.Error.Code, message: start(a.Error.Message)})
		case a.Result != nil:
			o.answers = append(o.answers, answer{result: start(a.Result)})
		default:
			return fmt.Errorf("the answer %.100q has neither a result nor an error", text)
		}
	}
	return nil
}

// count is the number of answers with a code.
func (o *outcome) count(code int) (n int) {
	for _, a := range o.answers {
		if a.code == code {
			n++
		}
	}
	return n
}

// turnedAway says that the room for large requests was full.
func (o *outcome) turnedAway() bool {
	return o.status == websocket.CloseTryAgainLater || o.status == http.StatusTooManyRequests && o.count(codeRate) == 1 && o.says("large requests")
}

func (o *outcome) says(text string) bool {
	return slices.ContainsFunc(o.answers, func(a answer) bool { return strings.Contains(a.message, text) })
}

func (o *outcome) String() string {
	codes := map[int]int{}
	var last answer
	for _, last = range o.answers {
		codes[last.code]++
	}
	return fmt.Sprintf("status %d, %d bytes, answers by code %v, the last %.200s", o.status, o.bytes, codes, last.result+last.message)
}

// The codes that callers tell apart.
const (
	codeReverted      = 3
	codeBatchTooLong  = -32600
	codeNoMethod      = -32601
	codeInvalidParams = -32602
	codeCrashed       = -32603
	codeCutOff        = -32003
	codeRate          = -32005
)

// With gzip, zeros would take no room on their way.
var plainHTTP = &http.Client{Transport: &http.Transport{DisableCompression: true, DisableKeepAlives: true}}

// send fails if the connection does, or if an answer is no JSON-RPC.
func (c carriage) send(ctx context.Context, url string, what call) (o *outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	o = new(outcome)
	if c.socket {
		err = c.onSocket(ctx, url, c.encode(what), o)
	} else {
		err = c.post(ctx, url, c.encode(what), o)
	}
	if err != nil {
		return o, fmt.Errorf("%s at %s, %+v: %w", what.method, url, c, errors.Join(err, context.Cause(ctx)))
	}
	return o, nil
}

func (c carriage) post(ctx context.Context, url string, text []byte, o *outcome) error {
	if c.hangsUp {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.readsIn)
		defer cancel()
	}
	request := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(text)))
	request.Header.Set("Content-Type", "application/json")
	reads := time.Now().Add(c.readsIn)
	response, err := plainHTTP.Do(request)
	if err == nil {
		defer response.Body.Close()
		generator.Sleep(ctx, time.Until(reads))
	}
	if c.hangsUp {
		return nil
	}
	if err != nil {
		return err
	}
	o.status = response.StatusCode
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return o.add(body)
}

func dial(ctx context.Context, url string) (*websocket.Conn, error) {
	conn, _, err := websocket.DefaultDialer.DialContext(ctx, strings.Replace(url, "http", "ws", 1), nil) //nolint:bodyclose // it has none
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

func (c carriage) onSocket(ctx context.Context, url string, text []byte, o *outcome) error {
	conn, err := dial(ctx, url)
	if err != nil {
		return err
	}
	go func() { // the node may read no more until it has been read from
		for range 1 + c.messages {
			_ = conn.WriteMessage(websocket.TextMessage, text) // reading tells why
		}
	}()
	if generator.Sleep(ctx, c.readsIn); c.hangsUp {
		return nil
	}
	for answered := 0; answered <= c.messages; {
		_, message, err := conn.ReadMessage()
		if closed, ok := errors.AsType[*websocket.CloseError](err); ok && closed.Code != websocket.CloseAbnormalClosure {
			o.status = closed.Code
			return nil
		}
		if err != nil {
			return err
		}
		if bytes.Contains(message[:min(len(message), 60)], []byte(`_subscription"`)) {
			continue
		}
		answered++
		if err := o.add(message); err != nil {
			return err
		}
	}
	return nil
}

// quick is longer than all waits of a request together. The longest is that of a large one on a WebSocket, 15 s.
const quick = 25 * time.Second

// ask sends a call, and checks what holds of all: each gets its answer, or its message is refused as a whole, and soon.
func (n *Node) ask(ctx context.Context, by carriage, url string, what call) (*outcome, error) {
	began := time.Now()
	o, err := by.send(ctx, url, what)
	took := time.Since(began)
	_, broke := errors.AsType[*net.OpError](err)
	_, closed := errors.AsType[*websocket.CloseError](err)
	// The server's own deadlines end a connection that it cannot serve in time.
	if ctx.Err() == nil && (broke || closed || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) {
		n.noteSlow(began, err)
		return o, nil
	}
	if err != nil || by.hangsUp {
		return o, err
	}
	if took > pace.Of(quick) {
		n.noteSlow(began, fmt.Errorf("%s at %s, %+v, took %v: %v", what.method, url, by, took, o))
	}
	expected := max(by.batch, 1) * (1 + by.messages)
	switch {
	case o.turnedAway():
	case len(o.answers) != expected:
		return o, fmt.Errorf("%s at %s, %+v: expected %d answers: %v", what.method, url, by, expected, o)
	case o.count(codeCrashed) > 0 && o.says("crashed"):
		return o, fmt.Errorf("%s at %s has panicked, with %.300s", what.method, url, by.encode(what))
	}
	return o, nil
}

func (n *Node) noteSlow(began time.Time, what error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.slow = append(n.slow, slowness{began, time.Now(), what})
}

// expect sends a call until the allowance for large requests has room for it, and judges that outcome.
func expect(ctx context.Context, claim string, by carriage, url string, what call, holds func(*outcome) bool) error {
	for {
		o, err := by.send(ctx, url, what)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", claim, err)
		case o.turnedAway():
		case holds(o):
			return nil
		default:
			return fmt.Errorf("expected that %s, but %s at %s, %+v, got %v", claim, what.method, url, by, o)
		}
	}
}

// result has a call answered.
func result(ctx context.Context, into any, url string, what call) error {
	return expect(ctx, "it is served", overHTTP, url, what, func(o *outcome) bool {
		return o.count(0) == 1 && (into == nil || json.Unmarshal([]byte(o.answers[0].result), into) == nil)
	})
}
