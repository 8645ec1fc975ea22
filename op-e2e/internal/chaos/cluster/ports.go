package cluster

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/sys/unix"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

func (c *Cluster) vanish(ctx context.Context, n *Node) error {
	if c.inSet() {
		port, err := freeport.Reserve()
		if err != nil {
			return err
		}
		addr := fmt.Sprint("127.0.0.1:", port)
		c.peers.Move(n.index, addr)
		n.unit.hold(true)
		n.unit.restartWith([]string{"--" + flags.ConsensusListen.Name, addr})
	}
	n.unit.down(ctx, syscall.SIGKILL)
	return nil
}

// descriptors is an op-node's limit during a flood, of which it has to keep a tenth free.
const descriptors = 1024

// Flood holds idle WebSockets to the node's public port until ctx ends. It describes the harm, if there was any.
func (n *Node) Flood(ctx context.Context) (harm string, _ error) {
	child, limit := n.unit.process(), unix.Rlimit{}
	if child == nil || unix.Prlimit(child.PID(), unix.RLIMIT_NOFILE, nil, &limit) != nil {
		return "", nil //nolint:nilerr // another fault has ended it
	}
	if err := unix.Prlimit(child.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: descriptors, Max: limit.Max}, nil); err != nil {
		return "", fmt.Errorf("limiting the descriptors of %s: %w", n.unit.name, err)
	}
	defer func() { _ = unix.Prlimit(child.PID(), unix.RLIMIT_NOFILE, &limit, nil) }()
	for i := 0; i < descriptors && generator.Sleep(ctx, time.Millisecond); i++ {
		conn, answer, err := websocket.DefaultDialer.DialContext(ctx, "ws://"+n.Addr(network.SequencerRPC, 0), nil)
		if err != nil {
			continue
		}
		_ = answer.Body.Close()
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		if open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", child.PID())); len(open) > descriptors*9/10 {
			harm = fmt.Sprintf("%d of its %d descriptors were in use", len(open), descriptors)
		}
	}
	<-ctx.Done()
	return harm, nil
}
