// Package abis puts traces into words: functions, errors and events by the ABIs in an app's build folder, and console.log.
// It matches by selector, so it needs no addresses, and follows proxies. It builds without op-geth, as sharedseq has to.
package abis

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
)

// Set has ABIs. Several entries may share a selector, as the events of ERC-20 and ERC-721 do.
type Set struct {
	functions map[[4]byte][]abi.Method
	errors    map[[4]byte][]abi.Error
	events    map[common.Hash][]abi.Event
	seen      map[string]bool
}

// Read takes the ABIs of all artifacts below some folders, such as forge's out or Hardhat's artifacts. It skips other files.
// After an error the set has what was read until then.
func Read(dirs ...string) (*Set, error) {
	s := &Set{map[[4]byte][]abi.Method{}, map[[4]byte][]abi.Error{}, map[common.Hash][]abi.Event{}, map[string]bool{}}
	for _, dir := range dirs {
		found := false
		files := walker{visited: map[string]bool{}, take: func(text []byte) { found = s.add(text) || found }}
		if err := files.walk(dir); err != nil {
			return s, fmt.Errorf("reading the folder %s: %w", dir, err)
		} else if !found {
			return s, fmt.Errorf("%s has no ABIs: expected forge's out or Hardhat's artifacts, after a build", dir)
		}
	}
	return s, nil
}

// ReadOrUsual is Read. Without folders it takes out or artifacts, if the working directory has one.
func ReadOrUsual(dirs ...string) (*Set, error) {
	if len(dirs) == 0 {
		for _, usual := range []string{"out", "artifacts"} {
			if known, err := Read(usual); err == nil {
				return known, nil
			}
		}
	}
	return Read(dirs...)
}

// add takes an artifact or a bare ABI, and says whether it is one.
func (s *Set) add(file []byte) bool {
	var artifact struct{ ABI []json.RawMessage }
	if json.Unmarshal(file, &artifact) != nil && json.Unmarshal(file, &artifact.ABI) != nil {
		return false
	}
	for _, entry := range artifact.ABI { // one at a time: a library's may have types that no call can
		var one abi.ABI
		if s.seen[string(entry)] || one.UnmarshalJSON(slices.Concat([]byte("["), entry, []byte("]"))) != nil {
			continue
		}
		s.seen[string(entry)] = true
		for _, m := range one.Methods {
			s.functions[[4]byte(m.ID)] = append(s.functions[[4]byte(m.ID)], m)
		}
		for _, e := range one.Errors {
			s.errors[[4]byte(e.ID[:])] = append(s.errors[[4]byte(e.ID[:])], e)
		}
		for _, e := range one.Events {
			s.events[e.ID] = append(s.events[e.ID], e)
		}
	}
	return len(artifact.ABI) > 0
}
