// Package setup makes an operator's settings, keys and units: op-shared-sequencer init. Its errors name that command's flags.
package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Plan is what an operator has asked for.
type Plan struct {
	Layout
	L1, Beacon string
	From       string  // directory with the chains' files
	Chains     []Chain // their order gives them their ports
	Set        *Set    // nil: the operator is alone
	Force      bool    // replace settings that differ
}

// Set is what an operator among several needs.
type Set struct {
	Host     string           // at which the others reach this one
	Genesis  string           // file; empty while the operators exchange their cards
	Peers    []string         // files with their cards
	Password keyfile.Password // empty: the one of an earlier run, or a random one
	Cost     keyfile.Cost
}

// run is a plan while it is carried out.
type run struct {
	Plan
	files files    // for Config
	notes []string // what the operator has to know
	card  *card    // nil if it is alone
	peers []*card
}

// Run carries out a plan, and says what to do next. It writes settings only if op-node accepts them, and never replaces an
// operator's keys.
func Run(ctx context.Context, p Plan, out io.Writer) error {
	r := &run{Plan: p, files: files{}}
	if err := r.readChains(); err != nil {
		return err
	}
	if p.Set == nil && !p.Force && exists(cometbft.VoteKeyPath(p.consensusDir())) {
		return fmt.Errorf("%s has the keys of an operator among several, who would leave their chains by sequencing alone: expected --host, or --force", p.sequencerDir())
	}
	if p.Set != nil {
		if err := r.makeCard(); err != nil {
			return err
		}
		if p.Set.Genesis == "" {
			r.explainExchange(out)
			return nil
		}
		if err := r.readSet(); err != nil {
			return err
		}
	}
	if err := r.addSecrets(); err != nil {
		return err
	}
	if err := r.check(ctx); err != nil {
		return err
	}
	r.files[nodeFile] = file{data: r.nodeEnv(), secret: true} // L1's URL often has a key
	r.addEngines()
	if err := r.write(out); err != nil {
		return err
	}
	r.explainStart(out)
	return nil
}

// check does what check-config does, with the files in a temporary directory.
func (r *run) check(ctx context.Context) error {
	tmp, err := os.MkdirTemp("", "op-shared-sequencer-init")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	trial := *r
	trial.Layout = Layout{Config: tmp, State: r.State}
	var names []string
	for name, f := range r.files {
		if err := trial.put(trial.config(name), f); err != nil {
			return err
		}
		if f.from != "" {
			names = append(names, trial.config(name), f.from)
		}
	}
	var args, mistakes []string
	for _, s := range trial.nodeSettings() {
		args = append(args, "--"+s.flag+"="+s.value)
	}
	asGiven := strings.NewReplacer(append(names, tmp, r.Config)...)
	for _, f := range preflight.Check(ctx, args, preflight.Options{Getenv: os.Getenv}) {
		if f.Warning {
			r.note("%s", asGiven.Replace(f.Text))
		} else {
			mistakes = append(mistakes, asGiven.Replace(f.Text))
		}
	}
	if len(mistakes) > 0 {
		return errors.New("no settings are written, as op-node would refuse them: " + strings.Join(mistakes, "; "))
	}
	return nil
}

func (r *run) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}
