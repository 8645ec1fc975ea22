package registrycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

// plan is what a command wants done on L1.
type plan struct {
	calls []transact.Call
	final string // what cannot be undone, if anything
	next  string // what to know or do once the calls have run
	// finish runs when the calls are sent, or written for a Safe. Optional.
	finish func() error
}

func planOf(calls ...transact.Call) *plan { return &plan{calls: calls} }

func (p *plan) then(format string, args ...any) *plan {
	p.next = fmt.Sprintf(format, args...)
	return p
}

func (r *run) readSender() (err error) {
	path := r.c.Path(keyFlag.Name)
	if r.c.IsSet(safeFlag.Name) == (path != "") {
		return program.UsageError("expected one of --%s and --%s: who sends on L1", keyFlag.Name, safeFlag.Name)
	}
	if path == "" {
		r.from, err = r.addressFlag(safeFlag, common.Address{})
		return err
	}
	if r.key, err = r.readKey(keyFlag.Name, path, r.c.Path(passwordFlag.Name)); err == nil {
		r.from = r.key.Address()
	}
	return err
}

func (r *run) hasCode(address common.Address) (bool, error) {
	code, err := r.l1.CodeAt(r.ctx, address, nil)
	if err != nil {
		return false, fmt.Errorf("eth_getCode: %w", err)
	}
	return len(code) > 0, nil
}

// try simulates calls, for a command that has an alternative to them.
func (r *run) try(calls []transact.Call) error {
	_, err := transact.Simulate(r.ctx, r.l1, r.from, calls)
	return err
}

func (r *run) carryOut(p *plan) error {
	pays := slices.ContainsFunc(p.calls, func(c transact.Call) bool { return c.Value != nil && c.Value.Sign() > 0 })
	if err := r.checkNamed(); pays && err != nil {
		return err
	}
	checked, err := transact.Simulate(r.ctx, r.l1, r.from, p.calls)
	if err != nil {
		return err
	}
	if p.final != "" && !r.c.Bool(yesFlag.Name) {
		return program.UsageError("this cannot be undone: %s. Add --%s to go on", p.final, yesFlag.Name)
	}
	if r.key == nil {
		return r.write(p, checked)
	}
	sender := transact.Sender{Chain: r.l1, ID: r.l1ID, Key: r.key}
	for _, call := range p.calls {
		ctx, cancel := context.WithTimeout(r.c.Context, r.c.Duration(timeoutFlag.Name))
		hash, err := sender.Send(ctx, call)
		cancel()
		if err != nil {
			return err
		}
		fmt.Fprintf(r.Out, "done: %s (transaction %s)\n", call.What, hash)
	}
	if p.next != "" {
		fmt.Fprintln(r.Out, p.next)
	}
	return nil
}

// write prints only the file to standard output.
func (r *run) write(p *plan, checked int) error {
	if has, err := r.hasCode(r.from); err != nil {
		return err
	} else if !has {
		return program.UsageError("--%s: no contract is at %s on chain %d: expected a Safe that is deployed", safeFlag.Name, r.from, r.l1ID)
	}
	if len(p.calls) == 0 {
		return errors.New("the Safe has nothing to do. " + p.next)
	}
	for i, call := range p.calls {
		note := ""
		if i >= checked {
			note = " (not simulated: L1 refuses eth_simulateV1, or the call fails there without a reason, as it does beyond the node's cap on gas)"
		}
		fmt.Fprintf(r.Err, "for the Safe: %s, by a call of %s%s\n", call.What, call.To, note)
	}
	if p.next != "" {
		fmt.Fprintf(r.Err, "After the Safe has executed this:\n%s\n", p.next)
	}
	return r.PrintJSON(transact.SafeBatch(r.l1ID, r.from, "registry "+r.c.Command.Name, r.Now(), p.calls))
}
