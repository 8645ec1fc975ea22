package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/relayer"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// chainFiles makes a directory for init's --from: what the chains' owners give to an operator, or to their follower.
func (m *Manifest) chainFiles(parent string, follower bool) (string, error) {
	dir, err1 := os.MkdirTemp(parent, "")
	from, err2 := filepath.Abs(m.Genesis)
	l1, err3 := jsonutil.LoadJSON[core.Genesis](filepath.Join(m.Genesis, genesis.L1File))
	keys := must.Get(genesis.DevKeys())
	if err := errors.Join(err1, err2, err3); err != nil {
		return "", err
	}
	link := func(name string) error { return os.Symlink(filepath.Join(from, name), filepath.Join(dir, name)) }
	errs := []error{link(genesis.L1File), crypto.SaveECDSA(filepath.Join(dir, "relayer.key"), relayer.KeyFor(l1.Alloc))}
	for _, id := range m.Chains {
		errs = append(errs, link(genesis.L2File(id)), link(genesis.RollupFile(id)), m.writeSet(dir, id))
		if follower {
			errs = append(errs, crypto.SaveECDSA(filepath.Join(dir, fmt.Sprintf("p2p-%d.key", id)), must.Get(keys.SequencerP2P(id))))
		}
	}
	return dir, errors.Join(errs...)
}

// writeSet writes a chain's dependency set, without the chains of the genesis that the network does not have yet.
func (m *Manifest) writeSet(dir string, chain uint64) error {
	whole, own, err := genesis.ReadSet(m.Genesis, chain)
	if err != nil {
		return err
	}
	members := map[eth.ChainID]*depset.StaticConfigDependency{}
	for _, id := range m.Chains {
		if whole.HasChain(eth.ChainIDFromUInt64(id)) {
			members[eth.ChainIDFromUInt64(id)] = new(depset.StaticConfigDependency)
		}
	}
	set, err := depset.NewStaticConfigDependencySet(members)
	if err != nil {
		return err
	}
	if own {
		return writeJSON(filepath.Join(dir, genesis.OwnDepSetFile(chain)), set)
	}
	return writeJSON(filepath.Join(dir, genesis.DepSetFile), set)
}

func writeJSON(path string, v any) error {
	return jsonutil.WriteJSON(v, ioutil.ToAtomicFile(path, 0o644))
}

// exchange makes the operators' keys and cards, and the genesis of their set.
func (n *Network) exchange(ctx context.Context, given string) error {
	m := &n.manifest
	set := &operators.Genesis{Set: m.Set, Time: time.Now().UTC().Truncate(time.Second), Params: m.Params}
	for _, id := range m.Chains {
		set.Chains = append(set.Chains, sequence.ChainID(id))
	}
	for _, h := range n.Homes {
		if err := h.addKeys(); err != nil {
			return fmt.Errorf("keys in %s: %w", h.State, err)
		}
		if h.node.Follower {
			continue
		}
		if err := n.setUp(ctx, h, given, ""); err != nil {
			return err
		}
		if h.node.Power > 0 {
			set.Operators = append(set.Operators, h.Operator)
		}
	}
	if _, err := os.Stat(m.SetFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(m.SetFile), 0o755); err != nil {
		return err
	}
	return set.Write(m.SetFile)
}

// addKeys puts keys where init keeps them. Operators get those of the development mnemonic, so that tools can sign for them.
func (h *Home) addKeys() error {
	consensus, err := cometbft.InitKeys(config.ConsensusDir(h.SequencerDir()))
	h.NodeID = consensus.NodeID
	if err != nil || h.node.Follower {
		return err
	}
	key := must.Get(must.Get(genesis.DevKeys()).Operator(h.node.Key))
	h.Operator = operators.Operator{Name: h.node.Name, Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: consensus.ConsensusKey, Power: h.node.Power}
	return crypto.SaveECDSA(filepath.Join(h.SequencerDir(), "operator.key"), key)
}

// cardsFor copies the cards that the other nodes have so far into dir, with the addresses at which a node reaches them.
func (n *Network) cardsFor(h *Home, dir string) (paths []string, _ error) {
	for _, other := range n.Homes {
		data, err := os.ReadFile(filepath.Join(other.Config, "card.json"))
		if other == h || h.node.Follower && other.node.Follower || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		var card struct {
			Address      json.RawMessage   `json:"address,omitempty"`
			ConsensusKey json.RawMessage   `json:"consensusKey,omitempty"`
			Peer         string            `json:"peer"`
			Enodes       map[uint64]string `json:"enodes,omitempty"`
		}
		if err := json.Unmarshal(data, &card); err != nil {
			return nil, fmt.Errorf("the card in %s: %w", other.Config, err)
		}
		routed := func(peer string, port Port, chain uint64) string {
			if id, addr, dialed := strings.Cut(peer, "@"); dialed {
				return id + "@" + n.route(h.index, Listener{other.index, port, chain}, addr)
			}
			return peer
		}
		card.Peer = routed(card.Peer, Consensus, 0)
		for chain, enode := range card.Enodes {
			card.Enodes[chain] = routed(enode, Pool, chain)
		}
		path := filepath.Join(dir, fmt.Sprintf("card-%d.json", other.index))
		if err := writeJSON(path, card); err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}
	return paths, nil
}
