package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// Devnet is a directory that Generate made, and the containers that run from it.
type Devnet struct {
	dir    string
	layout *layout
	docker *docker
	reach  *reach
	out    io.Writer
	slot   time.Duration // by which heads are judged
}

// Open opens the devnet in a directory. Its containers need not run.
func Open(ctx context.Context, dir string, out io.Writer) (*Devnet, error) {
	dir, err := absolute(dir)
	if err != nil {
		return nil, err
	}
	l, err := readLayout(dir)
	if err != nil {
		return nil, err
	}
	d, err := newDocker(ctx, dir, l.Project, out)
	if err != nil {
		return nil, err
	}
	return &Devnet{dir: dir, layout: l, docker: d, reach: &reach{l}, out: out, slot: l.slot()}, nil
}

func (d *Devnet) say(format string, args ...any) { fmt.Fprintf(d.out, format+"\n", args...) }

// Up brings a devnet up, and makes it if there is none in dir. It returns when all operators
// take part and all heads are on time, and fails if those do not catch up. A devnet that is there goes on as it is:
// cfg has to agree with what Existing returns.
func Up(ctx context.Context, dir string, cfg Config, out io.Writer) (*Devnet, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	dir, err := absolute(dir)
	if err != nil {
		return nil, err
	}
	d, err := Open(ctx, dir, out)
	switch {
	case errors.Is(err, errNone):
		if d, err = create(ctx, dir, cfg, out); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, err
	default:
		if err := d.layout.differs(&cfg); err != nil {
			return nil, err
		}
		containers, err := d.docker.containers(ctx)
		if err != nil {
			return nil, err
		}
		if len(containers) == 0 {
			if err := portsFree(d.layout.published()); err != nil {
				return nil, err
			}
		}
		d.say("a devnet is in %s: it goes on", dir)
	}
	if err := d.docker.hasImages(ctx, d.layout.Tag); err != nil {
		return nil, err
	}
	d.say("starting its containers")
	if err := d.docker.composeRun(ctx, "up", "--detach", "--remove-orphans"); err != nil {
		return nil, err
	}
	return d, d.awaitRunning(ctx)
}

// create makes a devnet where none is.
func create(ctx context.Context, dir string, cfg Config, out io.Writer) (*Devnet, error) {
	dock, err := newDocker(ctx, dir, cfg.Project, out)
	if err != nil {
		return nil, err
	}
	if err := dock.hasImages(ctx, cfg.Tag); err != nil {
		return nil, err
	}
	// Containers of the same name without their files: another directory's, or a lost one's.
	containers, err := dock.containers(ctx)
	if err != nil {
		return nil, err
	}
	if len(containers) > 0 {
		return nil, fmt.Errorf("project %s has containers (%s and others) and no files in %s: bring it down where it was made, or with make devnet-down PROJECT=%s; or choose another PROJECT",
			cfg.Project, containers[0].Service, dir, cfg.Project)
	}
	volumes, err := dock.volumes(ctx)
	if err != nil {
		return nil, err
	}
	if len(volumes) > 0 {
		return nil, fmt.Errorf("project %s has volumes (%s and others) of a devnet whose files are gone: make devnet-down PROJECT=%s removes them", cfg.Project, volumes[0], cfg.Project)
	}
	if err := portsFree(newLayout(cfg).published()); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "making genesis, keys and docker-compose.yml in %s\n", dir)
	if err := Generate(ctx, dir, cfg); err != nil {
		return nil, err
	}
	return Open(ctx, dir, out)
}

// differs says what a devnet that is there does not have in common with what is asked for.
func (l *layout) differs(cfg *Config) error {
	for _, s := range []struct {
		name      string
		is, asked any
	}{
		{"CHAINS", len(l.ChainIDs), cfg.Chains},
		{"DEPENDENCY_SETS", cmp.Or(l.DependencySets, "none"), cmp.Or(cfg.DependencySets, "none")},
		{"OPERATORS", len(l.Members), cfg.Operators},
		{"FOLLOWERS", len(l.Owned), len(cfg.followerNumbers())},
		{"BLOCK_TIME", l.BlockTime, cmp.Or(cfg.BlockTime, l.BlockTime)},
		{"PORT_BASE", l.PortBase, cfg.PortBase},
		{"PROJECT", l.Project, cfg.Project},
		{"RETH_IMAGE", cmp.Or(l.Reth, "none"), cmp.Or(cfg.Reth, "none")},
		{"blobs", l.Blobs, cfg.Blobs},
	} {
		if s.is != s.asked {
			return fmt.Errorf("a devnet with %s = %v is there, not %v: a plain make devnet-up resumes it, "+
				"make devnet-add-operator and devnet-add-chain add to it, and make devnet-down removes it", s.name, s.is, s.asked)
		}
	}
	return nil
}

// awaitRunning waits until all nodes take part, and their heads are on time. An operator or a chain that an interrupted
// command has left outside of the set is not waited for.
func (d *Devnet) awaitRunning(ctx context.Context) error {
	l := d.layout
	var joining uint64
	if len(l.ChainIDs) > l.Chains {
		last := l.ChainIDs[len(l.ChainIDs)-1]
		if err := awaitMoving(ctx, stallTime, "the chains of the set", func(ctx context.Context) (uint64, bool, error) {
			joined, err := d.sequenced(ctx, last)
			if err == nil && !joined {
				joining = last
				d.say("chain %d has not joined yet: make devnet-add-chain goes on with it", last)
			}
			return 0, true, err
		}); err != nil {
			return err
		}
	}
	for _, m := range l.nodes() {
		if err := d.reach.awaitVoting(ctx, m.Number, m.Number <= l.Operators, joining); err != nil {
			return err
		}
	}
	d.say("all operators take part")
	_, err := d.timekeeper(l.nodes(), joining).await(ctx)
	return err
}

// Stop stops the containers; Up goes on with them.
func (d *Devnet) Stop(ctx context.Context) error {
	return d.docker.composeRun(ctx, "stop")
}

// Down removes the containers of a project, its networks, volumes and files. It works with
// what is left, if files or containers are gone already, and is no error if all are.
func Down(ctx context.Context, dir, project string, out io.Writer) error {
	dir, err := absolute(dir)
	if err != nil {
		return err
	}
	l, err := readLayout(dir)
	known := err == nil
	if known {
		project = l.Project
	} else if !errors.Is(err, errNone) {
		return err
	}
	d, err := newDocker(ctx, dir, project, out)
	if err != nil {
		return err
	}
	containers, err := d.containers(ctx)
	if err != nil {
		return err
	}
	volumes, err := d.volumes(ctx)
	if err != nil {
		return err
	}
	if !known && len(containers)+len(volumes) == 0 {
		fmt.Fprintf(out, "there is no devnet in %s, and nothing of project %s\n", dir, project)
		return nil
	}
	if err := d.remove(ctx); err != nil {
		return err
	}
	if known { // else it is not ours to remove
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "removed %d containers, %d volumes and the files of project %s\n", len(containers), len(volumes), project)
	return nil
}

// Logs prints what services log, all of them if none is named.
func (d *Devnet) Logs(ctx context.Context, follow bool, tail int, services []string) error {
	args := []string{"logs", fmt.Sprintf("--tail=%d", tail)}
	if follow {
		args = append(args, "--follow")
	}
	return d.docker.attach(ctx, d.out, append(args, services...)...)
}

// Describe prints where the devnet is reached, and with which keys.
func (d *Devnet) Describe() error {
	l := d.layout
	w := tabwriter.NewWriter(d.out, 0, 0, 2, ' ', 0)
	row := func(what string, port int) { fmt.Fprintf(w, "  %s\t%s\n", what, localURL(port)) }
	fmt.Fprintln(d.out, "\n"+Tolerance(l.powers()))
	fmt.Fprintln(d.out, "\nendpoints, on this machine only")
	row("L1", l.l1Port())
	row("L1 beacon API", l.beaconPort())
	for _, m := range l.nodes() {
		row(title(m.Number)+": sharedseq", l.sequencerPort(m.Number))
		row("  op-node: super roots; chains: /901 …", l.nodePort(m.Number))
		row("  op-node: metrics", l.metricsPort(m.Number))
		for i, id := range l.ChainIDs {
			fmt.Fprintf(w, "    RPC of chain %d\t%s%s%[1]d\n", id, localURL(l.sequencerPort(m.Number)), gateway.Path)
			row(fmt.Sprintf("  client of chain %d", id), l.enginePort(m.Number, i))
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(d.out, "\nfunded keys, on L1 and every rollup; everybody knows them")
	for i := range uint64(3) {
		key := devnet.MustUser(i).Key
		fmt.Fprintf(d.out, "  %s  %x\n", crypto.PubkeyToAddress(key.PublicKey), crypto.FromECDSA(key))
	}
	fmt.Fprintln(d.out, "\nfiles in "+d.dir)
	return nil
}

// RPC is the URL of the first operator's sharedseq RPC.
func (d *Devnet) RPC() string { return localURL(d.layout.sequencerPort(d.layout.Members[0].Number)) }

// askTime bounds what one operator is asked for a status.
const askTime = 3 * time.Second

// Status prints what runs, how the operators take part, and whether the chains' heads are on time.
func (d *Devnet) Status(ctx context.Context) error {
	containers, err := d.docker.containers(ctx)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(d.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CONTAINER\tSTATE\tSTATUS")
	for _, c := range containers {
		fmt.Fprintf(w, "%s\t%s\t%s\n", c.Service, c.State, c.Status)
	}
	if len(containers) == 0 {
		fmt.Fprintln(w, "none\t\tmake devnet-up starts them")
	}
	if err := w.Flush(); err != nil {
		return err
	}
	head := "\nOPERATOR\tPOWER\tVOTES\tLEADS\tHEIGHT\tPEERS"
	for _, id := range d.layout.ChainIDs {
		head += fmt.Sprintf("\tCHAIN %d", id)
	}
	fmt.Fprintln(w, head)
	var answering []operator
	for _, m := range d.layout.nodes() {
		line, answers := d.statusOf(ctx, m.Number)
		fmt.Fprintln(w, line)
		if answers {
			answering = append(answering, m)
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(d.out, "\n"+d.next(ctx))
	if len(answering) > 0 {
		line, err := d.timekeeper(answering, 0).glance(ctx)
		if err != nil {
			line = "warning: " + err.Error()
		}
		d.say("%s", line)
	}
	return nil
}

// statusOf is an operator's line.
func (d *Devnet) statusOf(ctx context.Context, number int) (line string, answers bool) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	line = strings.TrimPrefix(title(number), "operator ") + "\t"
	st, err := d.reach.status(ctx, number)
	if err != nil {
		return line + "\tdoes not answer", false
	}
	yes := map[bool]string{true: "yes", false: "no"}
	if a := st.Agreement; a != nil {
		votes := "yes"
		switch {
		case !a.Running:
			votes = "ended"
		case a.Syncing:
			votes = "no, fetches"
		case a.Power == 0:
			votes = "no, not in the set"
		}
		line += fmt.Sprintf("%d\t%s\t%s\t%d\t%d", uint64(a.Power), votes, yes[st.Leader], uint64(a.Height), uint64(a.Peers))
	} else {
		line += "alone\t\tyes\t\t"
	}
	for _, c := range st.Chains {
		line += fmt.Sprintf("\t#%d, %.0f s old", uint64(c.Head.Number), time.Since(time.Unix(int64(c.Head.Timestamp), 0)).Seconds())
		if !c.Ready {
			line += ", " + c.Reason
		}
	}
	return line, true
}

// next says who leads next, by the first operator that answers.
func (d *Devnet) next(ctx context.Context) string {
	for _, m := range d.layout.Members {
		ctx, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		turns, err := d.reach.sequencer(m.Number).LeaderSchedule(ctx, 8)
		if err != nil {
			continue
		}
		names := map[common.Address]string{{}: "the operator, which is alone"}
		for _, o := range d.layout.Members {
			names[o.account().Address] = fmt.Sprint(o.Number)
		}
		var out []string
		for _, t := range turns {
			out = append(out, names[t.Leader])
		}
		if d.layout.alone() {
			out = slices.Compact(out)
		}
		return "next leaders: " + strings.Join(out, ", ")
	}
	return "no operator answers"
}
