package tape

import (
	"context"
	"math/rand"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// hashing is a session each of whose answers depends on all transactions before it.
type hashing struct {
	engine.Session
	state common.Hash
	ran   int
}

func (h *hashing) Execute(_ context.Context, txs [][]byte, _ bool) (results []engine.TxResult, _ error) {
	for _, tx := range txs {
		h.ran++
		if tx[0] == 0 {
			return append(results, engine.TxResult{Err: engine.ErrCondition}), nil
		}
		h.state = crypto.Keccak256Hash(h.state[:], tx)
		results = append(results, engine.TxResult{Hash: h.state})
	}
	return results, nil
}

func (h *hashing) Refund(_ context.Context, tx []byte, wei uint64, _ bool) (engine.TxResult, error) {
	h.state = crypto.Keccak256Hash(h.state[:], tx, []byte{byte(wei)})
	return engine.TxResult{Hash: h.state}, nil
}

func (h *hashing) Account(_ context.Context, a common.Address) (engine.Account, error) {
	return engine.Account{CodeHash: crypto.Keccak256Hash(h.state[:], a[:])}, nil
}

// ask makes the call that a byte stands for. There are few, so that drawn lists often begin alike.
func ask(ctx context.Context, s engine.Session, b byte) (any, error) {
	arg := b / 4 % 3
	switch b % 4 {
	case 0:
		return s.Execute(ctx, [][]byte{{arg}}, false)
	case 1:
		return s.Execute(ctx, [][]byte{{arg}, {1}}, false)
	case 2:
		return s.Refund(ctx, []byte{1}, uint64(arg), true)
	}
	return s.Account(ctx, common.Address{arg})
}

// Whatever was recorded, a caller gets ErrDiverged or the answers of a session that has not run ahead.
func FuzzTape(f *testing.F) {
	rng := rand.New(rand.NewSource(1))
	for range 300 {
		b := make([]byte, 12)
		rng.Read(b)
		f.Add(b[:rng.Intn(5)], b[4:4+rng.Intn(3)], b[8:])
	}
	f.Fuzz(func(t *testing.T, shared, onlyRecorded, onlyAsked []byte) {
		ahead, plain := new(hashing), new(hashing)
		tape := Record(ahead)
		for _, b := range slices.Concat(shared, onlyRecorded) {
			_, _ = ask(t.Context(), tape, b)
		}
		tape.Rewind()
		for i, b := range slices.Concat(shared, onlyAsked) {
			want, _ := ask(t.Context(), plain, b)
			got, err := ask(t.Context(), tape, b)
			if tape.Diverged() {
				require.ErrorIs(t, err, ErrDiverged)
				require.True(t, i >= len(shared) && len(onlyRecorded) > 0, "the calls were the same")
				continue
			}
			require.Equal(t, want, got)
		}
		if !tape.Ahead() {
			require.Equal(t, plain, ahead, "each transaction has run once")
		}
	})
}
