package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	p2pcrypto "github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// findFirst sets r.first, if this node's set has yet to take running chains over.
func (r *run) findFirst() error {
	if r.Set == nil {
		return nil
	}
	cards := r.peers
	if r.Set.HandOver && !r.exchanging() {
		own, err := card.Read(r.config(card.File))
		if err != nil || own.Gossip == nil {
			return errors.New("--hand-over: the others need it on this operator's card: run init without --operators first, and send them that card")
		}
		cards = append([]*card.Card{own}, cards...)
	}
	var first *card.Card
	for _, c := range cards {
		switch {
		case c.Gossip == nil:
		case first == nil:
			first = c
		case c.Address != first.Address:
			return fmt.Errorf("the cards of %s and %s both have init --hand-over: a set takes over from one operator", first.Address, c.Address)
		}
	}
	past, err := r.past()
	switch {
	case err != nil:
		return err
	case past == handover.Joined:
		r.Set.HandOver = false
		return nil
	case r.Set.HandOver && past != handover.SequencedAlone:
		return fmt.Errorf("--hand-over: %s has no ledger of a solo operator: expected the --dir of the one that sequences now", r.dataInUse())
	case first == nil && r.Set.TakeOver:
		return errors.New("--take-over: no card is that of the operator that sequences now: expected the one that its init --hand-over writes")
	case first != nil && (r.hidden() || r.isSentry()):
		return errors.New("a sentry cannot stand by for a hand-over: add sentries after it, with the card that init --force then writes at the first operator")
	}
	r.first = first
	return r.checkJoining(past, first != nil)
}

// dataInUse is the shared sequencer's directory by the settings on the disk.
func (r *run) dataInUse() string { return r.onDisk().keysInUse().dir }

func (r *run) past() (handover.Past, error) {
	var set common.Hash
	if g, err := operators.DecodeGenesis(r.files[setFile].data); err == nil { // else the check says why
		set = g.ID()
	}
	past, err := handover.Dir(r.dataInUse()).Past(set)
	asked := r.Set.HandOver || slices.ContainsFunc(r.peers, func(c *card.Card) bool { return c.Gossip != nil })
	if err != nil && (asked || !r.wasInSet()) {
		return 0, fmt.Errorf("whether this node has sequenced alone is unknown: %w", err)
	}
	return past, nil // a node that stays in its set moves nowhere, so a damaged ledger is op-node's to report
}

// standsBy says whether the node is a replica of the first operator until the hand-over.
func (r *run) standsBy() bool { return r.first != nil && !r.Set.HandOver }

func (r *run) handoverSettings(s *settings) {
	if r.first == nil {
		return
	}
	node, _, _ := strings.Cut(r.first.Peer, "@")
	s.set(flags.TakeOverFrom.Name, node)
	if !r.standsBy() {
		return
	}
	for _, c := range r.Chains {
		if address := r.first.Gossip[c.ID]; address != "" {
			s.set(c.name("vn.%d.p2p.static"), address)
		}
	}
}

// addGossip tells the others, on the card, where they get this operator's newest blocks.
func (r *run) addGossip() error {
	if !r.Set.HandOver {
		return nil
	}
	protocol := "dns"
	if ip := net.ParseIP(r.Set.Host); ip.To4() != nil {
		protocol = "ip4"
	} else if ip != nil {
		protocol = "ip6"
	}
	r.card.Gossip = map[uint64]string{}
	for _, c := range r.Chains {
		port := r.nodeValue(c.name("vn.%d.p2p.listen.tcp"))
		if port == "" {
			return fmt.Errorf("--hand-over: chain %d has no gossip, by which the others get its newest blocks: expected its %s", c.ID, filepath.Base(c.name(gossipFile)))
		}
		id, err := r.gossipID(c)
		if err != nil {
			return fmt.Errorf("--hand-over: chain %d: %w: expected the key that op-node makes at its first start with gossip", c.ID, err)
		}
		r.card.Gossip[c.ID] = fmt.Sprintf("/%s/%s/tcp/%s/p2p/%s", protocol, r.Set.Host, port, id)
	}
	return nil
}

// addParams puts this operator's parameters on the card, as op-node reads them from its settings.
func (r *run) addParams() error {
	if !r.Set.HandOver {
		return nil
	}
	var ids []uint64
	for _, c := range r.Chains {
		ids = append(ids, c.ID)
	}
	read := func(c *cli.Context) (err error) {
		if r.card.Params, err = config.SoloParams(c); err != nil {
			return err
		}
		return r.card.Params.Check()
	}
	node := &cli.App{Flags: flags.ForApp(ids), Action: read, Writer: io.Discard, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {}}
	args, _ := r.nodeArgs()
	if err := node.Run(append([]string{"op-node"}, args...)); err != nil {
		return fmt.Errorf("--hand-over: the parameters in %s: %w", r.config(nodeFile), err)
	}
	return nil
}

func (r *run) gossipID(c Chain) (peer.ID, error) {
	usual := filepath.Join(cmp.Or(r.nodeValue("data-dir"), r.nodeDir()), c.name("%d/p2p/opnode_p2p_priv.txt"))
	key, err := keyfile.Read(cmp.Or(r.nodeValue(c.name("vn.%d.p2p.priv.path")), usual), "")
	if err != nil {
		return "", err
	}
	public, err := p2pcrypto.UnmarshalSecp256k1PublicKey(crypto.CompressPubkey(&key.PublicKey))
	if err != nil {
		return "", err
	}
	return peer.IDFromPublicKey(public)
}

// explainHandover gives the steps of a node whose set takes running chains over.
func (r *run) explainHandover(w io.Writer) {
	program := "op-shared-sequencer"
	if r.units != "" { // they write to op-node's data
		program = "sudo -u " + serviceUser + " " + program
	}
	if !r.standsBy() {
		fmt.Fprintf(w, `
Next: leave op-node running. Once all other nodes stand by, these commands check them, stop the chains, and join the set:
  %s hand-over%s >handover.json   # then send this file to every node
  %[1]s take-over%[2]s - <handover.json
Then restart op-node, and the clients that init has set up.
If op-node restarts before the hand-over, it sequences only once other operators with over a third of the power stand by.
`, program, r.dirFlag())
		return
	}
	fmt.Fprintf(w, "\nNext: start the node. It stands by as a replica, while the operator at %s goes on sequencing:\n", r.first.Endpoint())
	for _, line := range r.startCommands() {
		fmt.Fprintln(w, "  "+line)
	}
	fmt.Fprintf(w, `Tell that operator when the first command passes. Run the second with the file that it then sends:
  %s check-config --online%s
  %[1]s take-over%[2]s - <handover.json
`, program, r.dirFlag())
}
