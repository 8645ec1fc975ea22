package engine_test

import (
	"context"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// closedCalls makes every call that needs an open session.
func closedCalls(t *testing.T, s engine.Session, tx []byte) {
	t.Helper()
	ctx := ctxFor(t)
	for name, call := range map[string]func() error{
		"execute":   func() error { _, err := s.Execute(ctx, [][]byte{tx}, false); return err },
		"atomic":    func() error { _, err := s.Execute(ctx, [][]byte{tx}, true); return err },
		"malformed": func() error { _, err := s.Execute(ctx, [][]byte{{1}}, true); return err },
		"include":   func() error { _, err := s.Include(ctx, tx); return err },
		"fill":      func() error { _, _, err := s.Fill(ctx, engine.FillOptions{}); return err },
		"savepoint": func() error { _, err := s.Savepoint(ctx); return err },
		"rollback":  func() error { return s.Rollback(ctx, 0) },
		"release":   func() error { return s.Release(ctx, 0) },
		"account":   func() error { _, err := s.Account(ctx, common.Address{}); return err },
		"check":     func() error { return s.Check(ctx, &types.TransactionConditional{}) },
		"result":    func() error { _, err := s.Result(ctx); return err },
		"seal":      func() error { _, err := s.Seal(ctx); return err },
	} {
		require.ErrorIs(t, call(), engine.ErrSessionClosed, name)
	}
}

func TestClosedSessions(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		tx := r.chain.Transfer(0, 0, to(1))
		sealed, discarded := r.open(), r.open()
		_, err := sealed.Seal(ctx)
		require.NoError(t, err)
		closedCalls(t, sealed, tx)
		require.NoError(t, sealed.Discard(ctx))

		require.NoError(t, discarded.Discard(ctx))
		closedCalls(t, discarded, tx)
		require.NoError(t, discarded.Discard(ctx))
		require.Len(t, sealed.Forced(), 1, "the results of its opening are kept")
		require.EqualValues(t, 1, sealed.Header().Number)
	})
}

// After a cancelled call that may have changed the block, the session is closed.
func TestCancelledCall(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s := r.open()
		r.step("calls that do not change the block", func(t *testing.T) {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			_, err := s.Account(ctx, to(1))
			require.ErrorIs(t, err, context.Canceled)
			require.Zero(t, r.account(s, to(1)).Nonce, "the session is still open")
			_, err = r.e.Head(ctx)
			require.ErrorIs(t, err, context.Canceled)
			require.ErrorIs(t, r.e.Insert(ctx, common.Hash{}), context.Canceled)
		})
		r.step("transactions while they run", func(t *testing.T) {
			txs := make([][]byte, 400)
			for i := range txs {
				txs[i] = r.chain.Transfer(i%20, uint64(i/20), to(i))
			}
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() {
				var err error
				for err == nil { // from the second round on no transaction can be included
					_, err = s.Execute(ctx, txs, false)
				}
				done <- err
			}()
			wait.Until(t, func() bool { // the first round has begun
				a, err := s.Account(ctxFor(t), r.chain.Accounts[0].Addr)
				return err == nil && a.Nonce > 0
			})
			cancel()
			require.ErrorIs(t, <-done, context.Canceled)
		})
	})
}

// An engine that restarts keeps its blocks. It loses its sessions, and the blocks that they have sealed.
func TestEngineRestart(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		if r.local() {
			differs(t, "The client restarts mid-slot") // see TestStockRestart
			return
		}
		ctx := ctxFor(t)
		require.NoError(t, r.node.Close())
		r.cfg.DataDir = filepath.Join(t.TempDir(), "data")
		r.cfg.Auth.Port = freePort(t)
		r.start()
		r.e = r.front(r)
		for range 3 {
			r.seal(r.open())
		}
		head := r.head()
		tx := r.chain.Transfer(0, 0, to(1))
		open, sealed := r.open(), r.open()
		require.True(t, r.execute(open, false, tx)[0].Succeeded())
		payload, err := sealed.Seal(ctx)
		require.NoError(t, err)

		r.step("while it is stopped", func(t *testing.T) {
			require.NoError(t, r.node.Close())
			_, err := r.e.Head(ctx)
			require.ErrorIs(t, err, engine.ErrUnavailable)
			_, err = r.e.Open(ctx, head.ID(), r.chain.Attributes(head))
			require.ErrorIs(t, err, engine.ErrUnavailable)
			require.ErrorIs(t, r.e.Import(ctx, payload), engine.ErrUnavailable)
			_, err = open.Execute(ctx, [][]byte{tx}, false)
			require.ErrorIs(t, err, engine.ErrSessionClosed)
			require.ErrorIs(t, err, engine.ErrUnavailable)
		})
		r.step("after it has started again", func(t *testing.T) {
			r.start()
			if _, ok := r.e.(*engine.Client); !ok { // a client connects again by itself
				r.e = r.front(r)
			}
			closedCalls(t, open, tx)
			open.Discard(ctx)
			require.Equal(t, head, r.head())
			require.ErrorIs(t, r.e.Insert(ctx, payload.ExecutionPayload.BlockHash), engine.ErrNotFound)
			require.NoError(t, r.e.Import(ctx, payload))
			require.NoError(t, r.e.SetHead(ctx, payload.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
			r.seal(r.open())
		})
	})
}

// An engine restarts between two calls of its client.
func TestEngineRestartUnnoticed(t *testing.T) {
	t.Parallel()
	for _, f := range fronts[1:] {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, enginetest.NewChain(901, 1), f.new)
			if r.local() {
				differs(t, "The client restarts mid-slot") // see TestStockRestart
				return
			}
			u, err := url.Parse(r.node.AuthEndpoint())
			require.NoError(t, err)
			r.cfg.Auth.Port, err = strconv.Atoi(u.Port())
			require.NoError(t, err)
			s := r.open()
			require.NoError(t, r.node.Close())
			r.start()
			closedCalls(t, s, r.chain.Transfer(0, 0, to(1)))
			r.seal(r.open())
		})
	}
}

// Several engines are used at once, each with several sessions on one parent.
func TestConcurrency(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		if r.process {
			differs(t, "Concurrent seals of equal blocks")
			return
		}
		second := newRig(t, enginetest.NewChain(902, 20), r.front)
		var wg sync.WaitGroup
		hashes := make([]common.Hash, 8)
		for i := range hashes {
			r := []*rig{r, second}[i%2]
			s := r.open()
			txs := make([][]byte, 20)
			for k := range txs {
				txs[k] = r.chain.Transfer(k, 0, to(k))
			}
			wg.Add(1)
			go func() {
				defer wg.Done()
				var inner sync.WaitGroup
				defer inner.Wait()
				for _, tx := range txs {
					res, err := s.Execute(context.Background(), [][]byte{tx}, true)
					if err != nil || res[0].Err != nil {
						t.Errorf("execute: %v %v", err, res)
						return
					}
					inner.Add(1)
					go func() { // readers of the same session
						defer inner.Done()
						if _, err := s.Result(context.Background()); err != nil {
							t.Errorf("result: %v", err)
						}
					}()
				}
				inner.Wait()
				p, err := s.Seal(context.Background())
				if err != nil {
					t.Errorf("seal: %v", err)
					return
				}
				hashes[i] = p.ExecutionPayload.BlockHash
				for range 2 {
					if err := r.e.Insert(context.Background(), hashes[i]); err != nil {
						t.Errorf("insert: %v", err)
					}
				}
			}()
		}
		wg.Wait()
		for i, h := range hashes {
			require.Equal(t, hashes[i%2], h, "the same transactions give the same block")
		}
		require.NotEqual(t, hashes[0], hashes[1])
	})
}

// The IPC socket of an engine serves the same methods, and needs no secret.
func TestIPC(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 1), fronts[0].new)
	r.e = r.ipc()
	r.seal(r.open())
}

func (r *rig) ipc() engine.Engine {
	t := r.test
	path := filepath.Join(t.TempDir(), "g.ipc")
	l, err := net.Listen("unix", path)
	require.NoError(t, err)
	handler, err := r.node.Stack().RPCHandler()
	require.NoError(t, err)
	served := make(chan struct{})
	go func() { defer close(served); handler.ServeListener(l) }()
	t.Cleanup(func() { l.Close(); <-served })
	return r.dial(path)
}
