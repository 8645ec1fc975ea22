// Package setup makes an operator's settings, keys and units: op-shared-sequencer init. Its errors name that command's flags.
package setup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

// Plan is what an operator has asked for.
type Plan struct {
	Layout
	L1, Beacon string
	From       string  // directory with the chains' files
	Chains     []Chain // their order gives them their ports
	Set        *Set    // nil: the operator is alone
	Alone      bool    // it has asked for that by name, and so may leave a set
	Force      bool    // change existing settings; the operator's edits stay
	Amend      bool    // files and cards that are not given are those of the last run

	TLS         []string         // names in the certificate; none: no TLS
	Now         func() time.Time // needed with TLS
	PortOffset  uint64           // added to the default ports
	Listen      []string         // each <name>=<IP address>:<port>, or with one of the two
	L1BlockTime uint64           // seconds; 0: ask the beacon API
	Reth        string           // path of the op-reth for chains without an Engine; empty: they get an op-geth
	Gateway     bool             // serve the chains' Ethereum RPCs
	ForwardTo   []string         // each <chain>=<URL> to which a follower's client sends its transactions
	ForwardCA   string           // PEM file with the certificates that the clients trust there; empty: the system's
	DAServers   []string         // each <chain>=<URL> from which op-node reads the batches of a chain with Alt-DA
	Encrypted   bool             // accept encrypted bundles
	SyncChains  string           // those that opt in to synchronous calls, as the parameter lists them
	Signers     string           // file with references to remote keys, by name

	BatcherAllow []string // who may throttle chains from other machines, each <range> or <chain>=<range>

	KeepProofs   bool // the clients keep old states
	NoChallenger bool // nobody plays or watches dispute games through this node
}

// Set is what an operator among several needs.
type Set struct {
	Host     string           // at which the others reach this one
	Genesis  string           // file; empty while the operators exchange their cards
	Peers    []string         // files with their cards
	Password keyfile.Password // empty: the one of an earlier run, or a random one
	Cost     keyfile.Cost
	Follower bool     // it is no operator, but a chain owner's follower, and has no Host
	Sentry   bool     // it is no operator, but stands in front of one
	HandOver bool     // it sequences the chains alone, until the set takes them over
	TakeOver bool     // one of the cards has to be such an operator's
	Behind   []string // files with the cards of its sentries; it then has no Host
}

// exchanging says that only keys and the card can be made, as there is no set yet.
func (p *Plan) exchanging() bool { return p.Set != nil && p.Set.Genesis == "" }

// run is a plan while it is carried out.
type run struct {
	Plan
	last, next record
	at         map[string]listener
	nodeFlags  map[string]cli.DocGenerationFlag // by name
	files      files                            // for Config
	notes      []string                         // what the operator has to know
	card       *card.Card                       // nil if it is alone
	peers      []*card.Card
	remote     map[string][]byte // references that take the place of new keys in the data
	forward    map[uint64]string // ForwardTo by chain
	sentries   []*card.Card      // its own
	first      *card.Card        // of the solo operator whose chains the set has yet to take over, or nil

	altDA map[uint64]altDAChain // those of DAServers
}

// Run carries out a plan, and says what to do next. It writes settings only if op-node accepts them, and keeps the
// operator's keys and edits.
func Run(ctx context.Context, p Plan, out io.Writer) error {
	r, err := newRun(ctx, p)
	if err != nil {
		return err
	}
	if err := inOrder(r.findReth, r.readForwarding, r.addForwardCA, r.readSigners, r.readChains, r.readDAServers, r.readSet, r.readSentries, r.findFirst, r.addCertificate, r.addNode, r.checkLeaving, r.addRole); err != nil {
		return err
	}
	if p.exchanging() {
		cardErr := r.writeCard()
		recordErr := r.writeRecord(r.last)
		if err := cmp.Or(cardErr, recordErr); err != nil {
			return err
		}
		r.explainExchange(out)
		return nil
	}
	check := func() error { return r.check(ctx) }
	write := func() error { return r.write(out) }
	if err := inOrder(r.addSecrets, r.addBatchers, check, write, r.writeCard); err != nil {
		return err
	}
	r.next.Peers = r.peers
	if err := r.writeRecord(r.next); err != nil {
		return err
	}
	r.explainStart(out)
	return nil
}

func newRun(ctx context.Context, p Plan) (*run, error) {
	if p.L1BlockTime > maxL1BlockTime {
		return nil, fmt.Errorf("--l1-block-time: %d: expected seconds, at most %d", p.L1BlockTime, maxL1BlockTime)
	}
	at, err := p.listeners()
	if err != nil {
		return nil, err
	}
	last, err := p.readRecord()
	if err != nil {
		return nil, err
	}
	r := &run{Plan: p, last: last, at: at, nodeFlags: nodeFlags(p.Chains), files: files{}}
	r.next = record{L1BlockTime: r.l1BlockTime(ctx), Files: map[string]string{}}
	maps.Copy(r.next.Files, last.Files)
	if err := r.checkBatcherPort(); err != nil {
		return nil, err
	}
	r.notePlainPorts()
	r.warnOfGateway()
	r.explainProofs()
	return r, ctx.Err() // Ctrl-C while L1 was awaited
}

// addRole adds what differs between a follower, an operator of a set and one that is alone.
func (r *run) addRole() error {
	if r.follows() {
		return r.addFollower()
	}
	if r.Set != nil {
		return r.addMember()
	}
	return inOrder(r.addEngines, r.noteEnodes)
}

func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) note(format string, args ...any) {
	r.notes = append(r.notes, "note: "+fmt.Sprintf(format, args...))
}

func (r *run) warn(format string, args ...any) {
	r.notes = append(r.notes, "warning: "+fmt.Sprintf(format, args...))
}
