package gateway

import (
	"context"
	"encoding/json"
	"io"
	"net"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
)

// A client keeps an answer several times over, from its first byte until somebody has read the last. So a request keeps its place
// until then, and the gateway reads ahead of a slow user.

// outlasting returns the context for a request to the client. A client goes on encoding logs or receipts when their user has left,
// so callers who hang up would have any number of places. The gateway's own reads have deadlines, which hold.
func (l *link) outlasting(ctx context.Context, method string) (context.Context, func()) {
	if _, timed := ctx.Deadline(); timed || l.reads[method] == nil {
		return ctx, func() {}
	}
	return unabandoned(ctx, l.running)
}

// call makes a request within a place, and within asking, for a user's call that lasts as long as ctx. It decodes the answer into
// out, unless it can stream that to the user.
func (l *link) call(asking, ctx context.Context, out any, method string, args []any) error {
	user, id := streamTo(ctx, method)
	if _, unread := out.(*json.RawMessage); !unread { // such as a part of a search
		user = nil
	}
	body, err := appendRequest(nil, id, method, args)
	if err != nil {
		return err
	}
	claim := l.held.Claim(ctx)
	defer claim.Release()
	var (
		text  []byte      // for out
		ahead net.Buffers // for the user
	)
	err = l.reads[method].Do(ctx, func() error {
		response, err := l.post(asking, body)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		start, err := readPart(response.Body)
		switch {
		case err != nil, len(start) < ration.SmallAnswer:
			text = start
		case user == nil:
			text, err = l.held.readRest(asking, ctx, method, start, response.Body)
		default:
			ahead, err = l.readAhead(user, claim, method, start, response.Body)
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case text != nil:
		return decodeAnswer(text, out)
	case ahead != nil:
		return user.stream(&ahead)
	}
	return nil
}

// maxPaced is how many of a chain's answers may keep their places for a slow user. It is less than any kind has.
const maxPaced = 2

// readAhead returns a whole answer, if there is room for it. Otherwise it streams the answer at the user's pace, and returns nil.
func (l *link) readAhead(user *exchange, room *ration.Claim, method string, start []byte, rest io.Reader) (net.Buffers, error) {
	parts := net.Buffers{start}
	for len(parts[len(parts)-1]) == ration.SmallAnswer {
		if refusal := room.Grow(ration.SmallAnswer); refusal != nil {
			defer l.paced.Add(-1)
			if l.paced.Add(1) > maxPaced && ration.Repeatable(method) {
				return nil, refusal
			}
			return nil, user.stream(io.MultiReader(&parts, rest))
		}
		part, err := readPart(rest)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return parts, nil
}
