package service

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// readyLag is how long a ready chain's next block may be overdue.
const readyLag = 30 * time.Second

const agreementEnded = "consensus is not running"

// probe is the answer of /healthz and /readyz.
type probe struct {
	Version string            `json:"version"`
	Problem string            `json:"problem,omitempty"`
	Chains  map[string]string `json:"chains,omitempty"`
}

func (h probe) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if h.Problem != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(h) // the caller has gone
}

// serveHealthz fails only for what a restart can mend.
func (d *drivers) serveHealthz(w http.ResponseWriter, _ *http.Request) {
	h := probe{Version: d.version}
	d.core.Status() // so that a deadlock fails the probe
	if d.comet != nil && !d.comet.Status().Running {
		h.Problem = agreementEnded
	}
	h.write(w)
}

// serveReadyz says whether users should be sent here: for the chain in the path, or for any. One chain's failure must not
// take the others off a load balancer.
func (d *drivers) serveReadyz(w http.ResponseWriter, r *http.Request) {
	node := d.nodeUnready()
	h := probe{Version: d.version, Problem: cmp.Or(node, "no chain is ready"), Chains: map[string]string{}}
	for _, c := range d.core.Status() {
		if only := r.PathValue("chain"); only != "" && only != c.Chain.String() {
			continue
		}
		problem := cmp.Or(node, d.chainUnready(&c))
		h.Chains[c.Chain.String()] = cmp.Or(problem, "ready")
		if problem == "" {
			h.Problem = ""
		}
	}
	if len(h.Chains) == 0 {
		http.Error(w, fmt.Sprint("this node sequences no such chain: expected one of ", d.cfg.Chains), http.StatusNotFound)
		return
	}
	h.write(w)
}

// nodeUnready says why users should not be sent here for any chain, or "".
func (d *drivers) nodeUnready() string {
	switch {
	case d.stopping.Load():
		return "it is stopping"
	case d.comet == nil:
		return ""
	}
	agreement := d.comet.Status()
	return nodeProblem(&agreement, d.behind())
}

// chainUnready says why one chain's users should not be sent here, or "".
func (d *drivers) chainUnready(c *chains.Status) string {
	return cmp.Or(d.gatewayProblem(c.Chain), chainProblem(c, d.clock.Now()))
}

// leftBehind says why the set may be far beyond this node's slot, or "". If the whole set is late, nothing expires early.
func (d *drivers) leftBehind(slot sequence.Slot) string {
	if d.comet == nil || d.clock.Now().Sub(time.Unix(int64(slot), 0)) <= readyLag {
		return ""
	}
	agreement := d.comet.Status()
	return nodeProblem(&agreement, d.behind())
}

func nodeProblem(a *cometbft.Status, behind bool) string {
	switch {
	case !a.Running:
		return agreementEnded
	case behind:
		return "it is behind the set"
	case a.Quorum.Lost:
		return "it has no quorum"
	case a.Syncing:
		return "it is syncing"
	}
	return ""
}

// chainProblem goes by the head's age for the hindrances that usually pass within a slot.
func chainProblem(c *chains.Status, now time.Time) string {
	switch c.Reason.Cause {
	case chains.NoDriver, chains.SwitchedOff, chains.NotMember, chains.Starting, chains.NoHead, chains.EngineFault, chains.Contradicted, chains.Unfit:
		return cmp.Or(c.Reason.String(), string(c.Reason.Cause))
	}
	if late := now.Sub(time.Unix(int64(c.Head.Time+c.BlockTime), 0)); late > readyLag {
		return fmt.Sprintf("its next block is %s late", late.Round(time.Second))
	}
	return ""
}
