package second

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var bg = context.Background()

const patience = 500 * time.Millisecond

var (
	key, _ = crypto.GenerateKey()
	user   = crypto.PubkeyToAddress(key.PublicKey)
)

// rig is a chain's engine with a second client. Time is a synctest bubble's.
type rig struct {
	t          *testing.T
	own, other *enginefake.Engine
	*Engine
	dial error // with which the second client refuses the connection

	mu       sync.Mutex
	verdicts map[Verdict]int
	trouble  string
}

// each runs a test in both modes, with a second client that has caught up.
func each(t *testing.T, test func(t *testing.T, r *rig)) {
	eachOf(t, func(*rig) {}, func(t *testing.T, r *rig) {
		require.NoError(t, r.Await(bg))
		test(t, r)
	})
}

// eachOf runs a test in both modes, with a second client that was prepared.
func eachOf(t *testing.T, prepare func(*rig), test func(t *testing.T, r *rig)) {
	for _, mode := range []Mode{Warn, Require} {
		t.Run(string(mode), func(t *testing.T) { inMode(t, mode, prepare, test) })
	}
}

func inMode(t *testing.T, mode Mode, prepare func(*rig), test func(t *testing.T, r *rig)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := &rig{t: t, own: enginefake.New(901, 1000, user), other: enginefake.New(901, 1000, user), verdicts: map[Verdict]int{}}
		prepare(r)
		r.Engine = New(r.own, Config{
			Mode: mode, Patience: patience, Clock: clock.SystemClock, Log: testflags.Log(t),
			Dial: func(ctx context.Context, _ func(error)) (Client, error) {
				if err := r.refusal(); err != nil {
					return nil, err
				}
				return r.other, nil
			},
			Judged:  func(v Verdict) { r.set(func() { r.verdicts[v]++ }) },
			Trouble: func(what string) { r.set(func() { r.trouble = what }) },
		})
		defer r.Close()
		test(t, r)
	})
}

func (r *rig) set(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) refusal() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dial
}

// counted are the verdicts since the last call.
func (r *rig) counted() (out map[Verdict]int) {
	synctest.Wait()
	r.set(func() { out, r.verdicts = r.verdicts, map[Verdict]int{} })
	return out
}

func (r *rig) troubled() (what string) {
	r.set(func() { what = r.trouble })
	return what
}

func head(t *testing.T, e *enginefake.Engine) engine.BlockInfo {
	t.Helper()
	h, err := e.Head(bg)
	require.NoError(t, err)
	return h
}

// on opens a block on a parent. Blocks with another mark are others.
func on(e engine.Engine, parent engine.BlockInfo, mark byte) (engine.Session, error) {
	return open(bg, e, parent, mark)
}

func open(ctx context.Context, e engine.Engine, parent engine.BlockInfo, mark byte) (engine.Session, error) {
	gasLimit, fees, minBaseFee := eth.Uint64Quantity(30_000_000), eth.Bytes8{0, 0, 0, 250, 0, 0, 0, 6}, uint64(0)
	return e.Open(ctx, parent.ID(), &eth.PayloadAttributes{
		Timestamp: eth.Uint64Quantity(parent.Time + 1), PrevRandao: eth.Bytes32{mark}, GasLimit: &gasLimit, EIP1559Params: &fees, MinBaseFee: &minBaseFee,
		ParentBeaconBlockRoot: &common.Hash{}, Withdrawals: &types.Withdrawals{},
	})
}

// seal seals a block on the head.
func (r *rig) seal() (*eth.ExecutionPayloadEnvelope, error) {
	r.t.Helper()
	s, err := on(r.Engine, head(r.t, r.own), 0)
	if err != nil {
		return nil, err
	}
	return s.Seal(bg)
}

// deliver makes a sealed block the head of the chain's engine, as the chain's driver does: not through Engine.
func (r *rig) deliver(hash common.Hash) {
	r.t.Helper()
	require.NoError(r.t, r.own.Insert(bg, hash))
	require.NoError(r.t, r.own.SetHead(bg, hash, common.Hash{}, common.Hash{}))
}

// grow gives the chain blocks that the second client is not asked about.
func (r *rig) grow(n int, mark byte) {
	r.t.Helper()
	for range n {
		s, err := on(r.own, head(r.t, r.own), mark)
		require.NoError(r.t, err)
		p, err := s.Seal(bg)
		require.NoError(r.t, err)
		r.deliver(p.ExecutionPayload.BlockHash)
	}
}

// build seals and delivers a block that the second client finds valid.
func (r *rig) build() {
	r.t.Helper()
	r.counted()
	p, err := r.seal()
	require.NoError(r.t, err)
	require.Equal(r.t, map[Verdict]int{Valid: 1}, r.counted())
	r.deliver(p.ExecutionPayload.BlockHash)
}

// followed: the second client is where the chain is, and nothing is wrong with it.
func (r *rig) followed() {
	r.t.Helper()
	time.Sleep(2 * recheck)
	synctest.Wait()
	require.Equal(r.t, head(r.t, r.own), head(r.t, r.other))
	require.NoError(r.t, r.Checkable())
	require.Empty(r.t, r.troubled())
}

func TestAgrees(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		for range 3 {
			r.build()
		}
		r.followed()
		r.grow(3, 1) // derivation does that
		r.followed()
		r.build()
	})
}

// denies calls all blocks invalid.
func denies(_ context.Context, call string) error {
	if call == "import" {
		return engine.ErrInvalidBlock
	}
	return nil
}

const differently = "calls a block of the chain invalid"

// The second client calls a block with a transaction invalid. With Require the block is given up, unless the others agree
// on it, and the next one is judged again.
func TestInvalid(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		r.build()
		r.other.SetHook(denies)
		seal := func(ctx context.Context) (engine.Session, *eth.ExecutionPayloadEnvelope, error) {
			s, err := on(r.Engine, head(t, r.own), 0)
			require.NoError(t, err)
			res, err := s.Execute(bg, [][]byte{enginefake.Tx(key, 901, 0)}, false)
			require.NoError(t, err)
			require.NoError(t, res[0].Err)
			p, err := s.Seal(ctx)
			require.Equal(t, map[Verdict]int{Invalid: 1}, r.counted())
			require.Equal(t, differently, r.troubled())
			return s, p, err
		}
		r.counted()
		s, _, err := seal(bg)
		if r.cfg.Mode == Warn {
			require.NoError(t, err)
		} else {
			require.ErrorIs(t, err, engine.ErrDiffers)
			require.ErrorIs(t, err, engine.ErrSessionClosed)
			require.NotErrorIs(t, err, engine.ErrUnavailable)
			_, err = s.Result(bg)
			require.ErrorIs(t, err, engine.ErrSessionClosed)
		}
		require.NoError(t, r.Checkable(), "another block may be valid")
		r.other.SetHook(nil)
		r.build()
		require.Empty(t, r.troubled())

		r.other.SetHook(denies)
		_, p, err := seal(engine.Agreed(bg))
		require.NoError(t, err)
		r.deliver(p.ExecutionPayload.BlockHash)
		time.Sleep(2 * recheck)
		require.Equal(t, differently, r.troubled())
		if r.cfg.Mode == Require {
			require.ErrorIs(t, r.Checkable(), engine.ErrUnavailable, "it judges none on this block")
			_, err = r.seal()
			require.ErrorContains(t, err, "the second client "+differently)
		}
		s, err = open(engine.Agreed(bg), r.Engine, head(t, r.own), 0)
		require.NoError(t, err, "what is agreed on is built")
		_, err = s.Seal(engine.Agreed(bg))
		require.NoError(t, err)

		r.other.SetHook(nil) // it is replaced by a version without the fault
		r.followed()
		r.build()
	})
}

// The second client has other rules than the chain: it does not even accept blocks without transactions.
func TestOtherRules(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		r.other.SetHook(denies)
		_, err := r.seal()
		if r.cfg.Mode == Warn {
			require.NoError(t, err)
		} else {
			require.ErrorIs(t, err, engine.ErrDiffers)
		}
		require.Equal(t, map[Verdict]int{Invalid: 1}, r.counted())
		r.other.SetHook(nil)
		time.Sleep(rest - time.Second)
		if r.cfg.Mode == Require {
			require.ErrorIs(t, r.Checkable(), engine.ErrUnavailable)
		}
		require.Equal(t, differently, r.troubled())
		time.Sleep(time.Second)
		r.followed()
		r.build()
	})
}

// While the second client is gone, Warn goes on and Require builds nothing. Then the client gets what it lacks.
func TestGone(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		r.build()
		r.other.SetDown(true)
		p, err := r.seal()
		require.Equal(t, map[Verdict]int{None: 1}, r.counted())
		if r.cfg.Mode == Warn {
			require.NoError(t, err)
			r.deliver(p.ExecutionPayload.BlockHash)
		} else {
			require.ErrorIs(t, err, engine.ErrUnavailable)
			require.ErrorIs(t, err, engine.ErrSessionClosed)
			_, err = r.seal()
			require.ErrorIs(t, err, engine.ErrUnavailable)
			require.NotErrorIs(t, err, engine.ErrSessionClosed, "it was not opened")
			require.ErrorIs(t, r.Checkable(), engine.ErrUnavailable)
		}
		require.Equal(t, "gives no verdict", r.troubled())
		r.grow(2*batch+5, 1)
		r.other.SetDown(false)
		r.followed()
		r.build()
	})
}

// A client that lacks many blocks judges none until it has them.
func TestBehind(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		r.grow(3*batch, 0)
		given := 0
		r.other.SetHook(func(ctx context.Context, call string) error {
			if call == "import" {
				if given++; given > batch {
					time.Sleep(time.Second)
				}
			}
			return nil
		})
		time.Sleep(2 * recheck)
		require.Equal(t, "is behind the chain", r.troubled())
		_, err := r.seal()
		if r.cfg.Mode == Warn {
			require.NoError(t, err)
			require.Equal(t, map[Verdict]int{None: 1}, r.counted())
		} else {
			require.ErrorContains(t, err, "the second client has not caught up: it is at block 32 of 96")
		}
		time.Sleep(3 * batch * time.Second)
		r.other.SetHook(nil)
		r.followed()
		r.build()
	})
}

// A client that hangs costs Warn no time, and Require its patience once.
func TestHangs(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		r.build()
		r.followed()
		on := make(chan struct{})
		r.other.SetHook(func(ctx context.Context, _ string) error {
			select {
			case <-on:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		costs := func(want time.Duration, ok bool) {
			t.Helper()
			began := time.Now()
			_, err := r.seal()
			require.Equal(t, want, time.Since(began))
			if ok {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, engine.ErrUnavailable)
				require.ErrorContains(t, err, "the second client has not answered within 500ms")
			}
		}
		if r.cfg.Mode == Warn {
			for range 3 * maxAsked {
				costs(0, true)
			}
		} else {
			costs(patience, false)
			for range 3 {
				costs(0, false)
				require.ErrorIs(t, r.Checkable(), engine.ErrUnavailable)
			}
		}
		close(on)
		r.followed()
		r.build()
	})
}

// The slot that a block is for is given up while the block waits for its verdict.
func TestCancelled(t *testing.T) {
	inMode(t, Require, func(*rig) {}, func(t *testing.T, r *rig) {
		require.NoError(t, r.Await(bg))
		r.other.SetHook(func(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() })
		s, err := on(r.Engine, head(t, r.own), 0)
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(bg, patience/2)
		defer cancel()
		_, err = s.Seal(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, engine.ErrSessionClosed)
		require.NoError(t, r.Checkable(), "it may just be slow")
		time.Sleep(patience / 2)
		require.ErrorIs(t, r.Checkable(), engine.ErrUnavailable)
	})
}

// A client that crashes loses its newest blocks. It gets them again before it judges the next one.
func TestCrash(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		for range 5 {
			r.build()
		}
		r.followed()
		r.other.Crash(3)
		r.build()
		r.followed()
		r.own.Crash(3)
		time.Sleep(2 * recheck)
		require.NoError(t, r.Checkable(), "it has more than the chain now")
		r.build()
	})
}

// L1 takes blocks back: the chain goes on in another branch.
func TestOtherBranch(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		for range 8 {
			r.build()
		}
		r.followed()
		r.own.Rewind(3)
		r.grow(2, 7)
		r.followed()
		r.build()
		r.grow(9, 7)
		r.followed()
		r.build()
	})
}

// The client has another JWT secret at first.
func TestRefused(t *testing.T) {
	eachOf(t, func(r *rig) { r.dial = errors.New("another JWT secret") }, func(t *testing.T, r *rig) {
		synctest.Wait()
		_, err := r.seal()
		if r.cfg.Mode == Warn {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, "the second client gives no verdict: another JWT secret")
			require.ErrorIs(t, err, engine.ErrUnavailable)
		}
		require.Equal(t, "gives no verdict", r.troubled())
		r.set(func() { r.dial = nil })
		time.Sleep(redial)
		r.followed()
		r.build()
	})
}

// Two chains with one ID do not pass for each other.
func TestOtherGenesis(t *testing.T) {
	eachOf(t, func(r *rig) { r.other = enginefake.New(901, 1001) }, func(t *testing.T, r *rig) {
		r.grow(3, 0)
		time.Sleep(2 * recheck)
		require.ErrorContains(t, r.unable(), "give both the same genesis")
		require.Equal(t, "gives no verdict", r.troubled())
	})
}

func TestModes(t *testing.T) {
	t.Parallel()
	require.NoError(t, Warn.Check())
	require.NoError(t, Require.Check())
	require.EqualError(t, Mode("on").Check(), `"on": expected warn or require`)
}
