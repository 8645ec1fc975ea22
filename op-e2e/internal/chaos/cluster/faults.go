package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

// Unable says why this machine cannot inject a kind of fault into the programs, or nil if it can.
func Unable(kind schedule.Kind, p Programs) error {
	if kind.OfLeader() {
		return p.unableToLead()
	}
	switch kind {
	case schedule.Clock:
		for _, program := range []string{p.Node, p.Engine} {
			code, err := os.ReadFile(program)
			if err != nil {
				return err
			}
			if _, err := addClock(code); err != nil {
				return fmt.Errorf("the clock of %s cannot be moved: %w", program, err)
			}
		}
	case schedule.DiskFull:
		dir, err := os.MkdirTemp("", "chaos-")
		if err != nil {
			return err
		}
		defer os.Remove(dir)
		unmount, err := mountDisk(dir)
		if err != nil {
			return err
		}
		return unmount()
	}
	return nil
}

// Inject keeps a fault up until ctx ends, and returns when its cause is gone. Reorgs, floods, owners, leaders, challenges and callers have their own methods.
func (c *Cluster) Inject(ctx context.Context, f schedule.Fault) error {
	if f.Kind == schedule.RareBatches {
		c.batchers[f.Chain].restartWith([]string{fmt.Sprint("--max-channel-duration=", f.Amount)})
		<-ctx.Done()
		c.batchers[f.Chain].restartWith(nil)
		return nil
	}
	if f.Program == schedule.Batcher {
		c.batchers[f.Chain].suffer(ctx, f.Kind)
		return nil
	}
	if f.Kind == schedule.Throttle { // the upper limit holds without any backlog
		c.batchers[f.Chain].restartWith([]string{"--throttle.block-size-upper-limit=2000", "--throttle.block-size-lower-limit=1999"})
		defer c.batchers[f.Chain].restartWith(nil)
	}
	if f.Kind.OfRoom() { // the traffic is the caller's
		<-ctx.Done()
		return nil
	}
	var all errgroup.Group
	for _, n := range c.Nodes {
		if f.Hits(n.index) {
			all.Go(func() error { return c.inject(ctx, f, n) })
		}
	}
	return all.Wait()
}

func (u *unit) suffer(ctx context.Context, kind schedule.Kind) {
	switch kind {
	case schedule.Stop, schedule.Drain:
		u.down(ctx, syscall.SIGTERM)
	case schedule.Pause:
		u.freeze(ctx, time.Second)
	case schedule.Slow:
		u.freeze(ctx, 750*time.Millisecond)
	default:
		u.down(ctx, syscall.SIGKILL)
	}
}

// hangTime is how long a beacon node that hangs holds a request.
const hangTime = 30 * time.Second

func (c *Cluster) inject(ctx context.Context, f schedule.Fault, n *Node) error {
	milliseconds := time.Duration(f.Amount) * time.Millisecond
	head := func() uint64 { return c.L1().Head().Number.Uint64() }
	switch f.Kind {
	case schedule.SlowChain:
		c.links.Delay(linkOf(n.index, f.Chain), milliseconds)
		<-ctx.Done()
		c.links.Delay(linkOf(n.index, f.Chain), 0)
	case schedule.CutEngine:
		c.links.Set(linkOf(n.index, f.Chain), true)
		<-ctx.Done()
		c.links.Set(linkOf(n.index, f.Chain), false)
	case schedule.Partition:
		c.peers.Set(n.index, true)
		<-ctx.Done()
		c.peers.Set(n.index, false)
	case schedule.Vanish:
		return c.vanish(ctx, n)
	case schedule.L1Fail:
		n.l1.spoil(ctx, defect{status: http.StatusServiceUnavailable})
	case schedule.L1Slow:
		n.l1.spoil(ctx, defect{delay: milliseconds})
	case schedule.L1Lag:
		n.l1.spoil(ctx, defect{head: func() uint64 { return max(head(), uint64(f.Amount)) - uint64(f.Amount) }})
	case schedule.L1Stall:
		last := head()
		n.l1.spoil(ctx, defect{head: func() uint64 { return last }})
	case schedule.BeaconFail:
		n.beacon.spoil(ctx, defect{status: http.StatusNotFound})
	case schedule.BeaconHang:
		n.beacon.spoil(ctx, defect{delay: hangTime, status: http.StatusGatewayTimeout})
	case schedule.Clock:
		err := c.setClocks(n, f.Amount)
		<-ctx.Done()
		return errors.Join(err, c.setClocks(n, 0))
	case schedule.DiskFull:
		return fillDisk(ctx, n.dir)
	default:
		u := n.unit
		if f.Program == schedule.Engine {
			u = n.engines[f.ChainAt(n.index)]
		}
		u.suffer(ctx, f.Kind)
	}
	return nil
}

// setClocks moves the clocks of a node's running processes. One that starts later has the right time.
func (c *Cluster) setClocks(n *Node, seconds int) error {
	units := []*unit{n.unit}
	for _, e := range n.engines {
		units = append(units, e)
	}
	for _, u := range units {
		child := u.process()
		if child == nil {
			continue
		}
		if err := c.clocks[u.program].set(child.PID(), seconds); err != nil {
			select {
			case <-child.Done():
			case <-time.After(time.Second):
				return fmt.Errorf("moving the clock of %s: %w", u.name, err)
			}
		}
	}
	return nil
}

// Reorg replaces L1's newest blocks, and returns them, oldest first.
func (c *Cluster) Reorg(ctx context.Context, depth uint64) (removed []*types.Header, _ error) {
	head := c.L1().Head().Number.Uint64()
	keep := head - min(depth, head-1)
	for n := keep + 1; n <= head; n++ {
		removed = append(removed, c.L1().Header(n))
	}
	from, _, err := c.L1().ReorgAfter(ctx, keep, 0)
	if err == nil && from.Number.Uint64() > head { // L1 has made another meanwhile
		removed = append(removed, from)
	}
	return removed, err
}
