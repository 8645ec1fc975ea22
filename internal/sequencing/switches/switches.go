// Package switches stores what an operator has switched by RPC, so that no restart switches it back. A supervisor
// restarts op-node after any exit, and op-supernode restarts a chain's node after a rewind.
package switches

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"sync"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	// File is in op-node's data directory.
	File   = "switches.json"
	format = 1
)

type stored struct {
	Format   int              `json:"format"`
	Failsafe bool             `json:"failsafe,omitempty"`
	Chains   map[uint64]chain `json:"chains,omitempty"`
}

// chain has the switches of one chain. They stay while the chain is not in --chains.
type chain struct {
	Stopped bool         `json:"stopped,omitempty"`
	Recover bool         `json:"recover,omitempty"`
	MinTip  *hexutil.Big `json:"minTip,omitempty"`
}

// Store has a node's switches. A change that cannot be written holds until the process ends, and its error says so.
type Store struct {
	path string

	mu  sync.Mutex
	now stored
}

// Open reads the switches of a data directory. It fails if they are unknown, since a guess could resume a stopped chain.
func Open(dir string) (*Store, error) {
	s := &Store{path: filepath.Join(dir, File)}
	text, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		s.now.Format = format
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s.now)
	}
	if err == nil && s.now.Format != format {
		err = fmt.Errorf("its format is %d, and this release reads %d", s.now.Format, format)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w. Delete it to resume all chains, and to lift the failsafe, recover mode and minimum tips. "+
			"A chain stays stopped with --vn.<chain ID>.sequencer.stopped", s.path, err)
	}
	return s, nil
}

// Failsafe says whether the operator has stopped executing messages.
func (s *Store) Failsafe() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now.Failsafe
}

// SetFailsafe stores that.
func (s *Store) SetFailsafe(on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.Failsafe = on
	return s.write()
}

// MinTip is the least tip of a chain whose blocks op-node builds, in wei. It is nil if none was set.
func (s *Store) MinTip(id uint64) *big.Int { return s.chain(id).MinTip.ToInt() }

// SetMinTip stores that.
func (s *Store) SetMinTip(id uint64, wei *big.Int) error {
	return s.change(id, func(c *chain) { c.MinTip = (*hexutil.Big)(wei) })
}

func (s *Store) chain(id uint64) chain {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now.Chains[id]
}

func (s *Store) change(id uint64, apply func(*chain)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.now.Chains[id]
	apply(&c)
	if s.now.Chains == nil {
		s.now.Chains = map[uint64]chain{}
	}
	s.now.Chains[id] = c
	return s.write()
}

func (s *Store) write() error {
	text, err := json.Marshal(s.now)
	if err == nil {
		err = durable.Replace(durable.OS{}, s.path, append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("the change holds now, but a restart of op-node may undo it: %w: mend the disk, and repeat the call", err)
	}
	return nil
}
