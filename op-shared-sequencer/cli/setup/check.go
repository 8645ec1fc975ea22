package setup

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
)

// check does what check-config does, with the files in a temporary directory.
func (r *run) check(ctx context.Context) error {
	tmp, err := os.MkdirTemp("", "op-shared-sequencer-init")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	trial := Layout{Config: tmp}
	var moved, names []string
	for name, f := range r.files {
		if err := trial.put(trial.config(name), f); err != nil {
			return err
		}
		// The comma ends a path: a rotated key's name may begin with that of the old one.
		moved = append(moved, r.config(name)+",", trial.config(name)+",")
		if f.from != "" {
			names = append(names, trial.config(name), f.from)
		}
	}
	args, ignored := r.nodeArgs()
	for _, variable := range ignored {
		r.warn("%s has %s, which op-node ignores", r.config(nodeFile), variable)
	}
	inTrial := strings.NewReplacer(moved...)
	for i, arg := range args {
		args[i] = strings.TrimSuffix(inTrial.Replace(arg+","), ",")
	}
	var mistakes []string
	asGiven := strings.NewReplacer(append(names, tmp, r.Config)...)
	for _, f := range preflight.Check(ctx, args, preflight.Options{Getenv: os.Getenv}) {
		if f.Fine {
			continue
		}
		if f.Warning {
			r.note("%s", asGiven.Replace(f.Text))
		} else if f.Starts {
			r.warn("%s", asGiven.Replace(f.Text))
		} else {
			mistakes = append(mistakes, asGiven.Replace(f.Text))
		}
	}
	if len(mistakes) > 0 {
		return errors.New("no settings are written, as op-node would refuse them: " + strings.Join(mistakes, "; "))
	}
	return nil
}

// nodeArgs are op-node's settings as flags, with the operator's edits, and the variables that seem meant for it but are no flags.
func (r *run) nodeArgs() (args, ignored []string) {
	left := maps.Clone(r.files[nodeFile].env)
	for _, name := range slices.Sorted(maps.Keys(r.nodeFlags)) {
		f := r.nodeFlags[name]
		_, list := f.(*cli.StringSliceFlag) // only for these, empty differs from not set
		for _, variable := range f.GetEnvVars() {
			if value, ok := left[variable]; value != "" || ok && list {
				args = append(args, "--"+name+"="+value)
			}
			delete(left, variable)
		}
	}
	for _, variable := range slices.Sorted(maps.Keys(left)) {
		if strings.HasPrefix(variable, "OP_") {
			ignored = append(ignored, variable)
		}
	}
	return args, ignored
}
