package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
)

// faultyLeader has the addresses of op-e2e/cmd/faulty-leader, which stands before each node's client of the first chain.
type faultyLeader struct {
	orders  string
	proxies []string // by node
}

func (p Programs) unableToLead() error {
	if p.Engines != devnet.Process {
		return errors.New("a faulty leader needs the sessions of our op-geth")
	}
	if _, err := exec.LookPath(p.FaultyLeader); err != nil {
		return fmt.Errorf("only a checkout has the program faulty-leader, which `make chaos` builds: %w", err)
	}
	return nil
}

// addFaultyLeader reserves its addresses, if the schedule has one.
func (c *Cluster) addFaultyLeader() error {
	if !c.inSet() || !c.cfg.Schedule.HasFaultyLeader() {
		return nil
	}
	var addrs []string
	for range 1 + len(c.Nodes) {
		port, err := freeport.Reserve()
		if err != nil {
			return err
		}
		addrs = append(addrs, fmt.Sprint("127.0.0.1:", port))
	}
	c.leader = &faultyLeader{orders: addrs[0], proxies: addrs[1:]}
	return nil
}

// before returns the address at which an op-node reaches a listener of its client.
func (l *faultyLeader) before(to network.Listener, addr string) string {
	if l == nil || to.Port != network.Auth || to.Chain != schedule.Chains[0] {
		return addr
	}
	return l.proxies[to.Node]
}

func (c *Cluster) startFaultyLeader(ctx context.Context) error {
	if c.leader == nil {
		return nil
	}
	args := []string{c.leader.orders}
	for i, n := range c.Nodes {
		args = append(args, c.leader.proxies[i]+"="+n.Addr(network.Auth, schedule.Chains[0]))
	}
	_, err := c.start(ctx, "faulty-leader", c.cfg.Programs.FaultyLeader, &network.Command{Args: args})
	return err
}

// Mislead has an operator lead with a fault's tactic until ctx ends. It returns how many calls of the other nodes that has held up.
func (c *Cluster) Mislead(ctx context.Context, f schedule.Fault) (held int, _ error) {
	blockTime, lasting := time.Duration(c.cfg.Schedule.BlockTimes[f.Chain])*time.Second, context.WithoutCancel(ctx)
	if _, err := c.leader.order(lasting, map[string]any{"Tactic": f.Kind, "Leader": f.Nodes[0], "Chain": f.Chain, "BlockTime": blockTime}); err != nil {
		return 0, err
	}
	<-ctx.Done()
	return c.leader.order(lasting, nil)
}

func (l *faultyLeader) order(ctx context.Context, order map[string]any) (held int, _ error) {
	body, err := json.Marshal(order)
	if err != nil {
		return 0, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+l.orders, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("faulty-leader refuses the order %s: %s", body, res.Status)
	}
	err = json.NewDecoder(res.Body).Decode(&held)
	return held, err
}
