package safeheads

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gofrs/flock"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// callTimeout bounds each call to a node.
const callTimeout = time.Minute

// errEnd says that a source knows nothing older without a gap.
var errEnd = errors.New("its history ends there")

var errLightCL = errors.New("it is a Light CL (--l2.follow.source), which derives nothing and so is no source of safe heads: read from the node that it follows")

// Source is another node's history of one chain.
type Source struct {
	name string
	// newest is the last L1 block that the node has derived from.
	newest uint64
	// recordAt returns the last record up to an L1 block, or errEnd.
	recordAt func(ctx context.Context, l1 uint64) (safedb.Record, error)
	// original returns a block's output as it was first derived, or errEnd. It may return nil if the block was not replaced.
	// The function is nil if the node verifies no messages.
	original func(ctx context.Context, block uint64) (*eth.OutputV0, error)
	closers  []func()
}

// Open takes the URL of a chain's rollup RPC, the directory of a SafeDB, or a Dir.
func Open(ctx context.Context, where string, chain *rollup.Config) (*Source, error) {
	s := &Source{name: where}
	var err error
	if strings.Contains(where, "://") {
		err = s.dial(ctx, where, chain)
	} else {
		err = s.openFiles(where)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close ends its connections, and closes its files.
func (s *Source) Close() {
	for _, end := range s.closers {
		end()
	}
}

// isLightCL recognises such a node by its records. It does not know which L1 block has made a head safe, and records a zero one.
func (s *Source) isLightCL(ctx context.Context) bool {
	record, err := s.recordAt(ctx, 0)
	return err == nil && record.L1Block == eth.BlockID{}
}

func (s *Source) dial(ctx context.Context, address string, chain *rollup.Config) error {
	node, err := rpc.DialContext(ctx, address)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, node.Close)
	var theirs struct{ Genesis struct{ L2 eth.BlockID } }
	if err := call(ctx, node, &theirs, "optimism_rollupConfig"); err != nil {
		return fmt.Errorf("%w: expected the RPC of an op-node, with /%s at ours or at an op-supernode", err, chain.L2ChainID)
	}
	if theirs.Genesis.L2 != chain.Genesis.L2 {
		return fmt.Errorf("it is a node of another chain, with the genesis %s: expected %s", theirs.Genesis.L2, chain.Genesis.L2)
	}
	var status eth.SyncStatus
	if err := call(ctx, node, &status, "optimism_syncStatus"); err != nil {
		return err
	}
	s.newest = status.CurrentL1.Number
	s.recordAt = func(ctx context.Context, l1 uint64) (r safedb.Record, err error) {
		err = call(ctx, node, &r, "optimism_safeHeadAtL1Block", hexutil.Uint64(l1))
		if remote, ok := errors.AsType[rpc.Error](err); ok && remote.Error() == safedb.ErrNotFound.Error() {
			return r, errEnd
		}
		return r, err
	}
	return s.dialVerifier(ctx, address, chain)
}

// dialVerifier connects to the supernode, if the address is that of one of its chains.
func (s *Source) dialVerifier(ctx context.Context, address string, chain *rollup.Config) error {
	root, err := url.Parse(address)
	if err != nil {
		return err
	}
	above, hosted := strings.CutSuffix(strings.TrimRight(root.Path, "/"), "/"+chain.L2ChainID.String())
	if !hosted {
		return nil
	}
	root.Path = above
	host, err := dialSet(ctx, root, chain)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, host.Close)
	s.original = func(ctx context.Context, block uint64) (*eth.OutputV0, error) {
		var answer eth.SuperRootAtTimestampResponse
		if err := call(ctx, host, &answer, "superroot_atTimestamp", hexutil.Uint64(chain.TimestampForBlock(block))); err != nil {
			return nil, err
		}
		output := answer.OptimisticAtTimestamp[eth.ChainIDFromBig(chain.L2ChainID)].Output
		if output == nil {
			return nil, errors.New("it is not safe there any more: run the command again")
		}
		return output, nil
	}
	return nil
}

// dialSet connects to the super roots of a chain's dependency set. A stock op-supernode has only one set, at its root.
func dialSet(ctx context.Context, root *url.URL, chain *rollup.Config) (*rpc.Client, error) {
	set, err := rpc.DialContext(ctx, root.JoinPath("sets", chain.L2ChainID.String()).String())
	if err == nil {
		if call(ctx, set, nil, "heartbeat_check") == nil {
			return set, nil
		}
		set.Close()
	}
	return rpc.DialContext(ctx, root.String())
}

// call tells the end of a history by the text, as these errors have no codes.
func call(ctx context.Context, node *rpc.Client, result any, method string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := node.CallContext(ctx, result, method, args...)
	says := func(known error) bool { return strings.Contains(err.Error(), known.Error()) }
	switch {
	case err == nil:
		return nil
	case says(safedb.ErrGap), says(chain_container.ErrHistoryUnavailable):
		return errEnd
	case says(safedb.ErrNotEnabled):
		return fmt.Errorf("%w: expected a node with --safedb.path, such as the one that serves op-challenger, and no Light CL", safedb.ErrNotEnabled)
	}
	return fmt.Errorf("%s: %w", method, err)
}

func (s *Source) openFiles(path string) error {
	if _, err := os.Stat(Dir(path).safeDB()); err == nil {
		path = Dir(path).safeDB()
	}
	db, err := safedb.OpenReadOnly(path)
	if err != nil {
		return fmt.Errorf("%w: expected a URL with http://, an op-node's --safedb.path, or a chain's directory in a --data-dir", err)
	}
	s.closers = append(s.closers, func() { _ = db.Close() })
	s.newest = math.MaxUint64 - 1
	s.recordAt = func(ctx context.Context, l1 uint64) (r safedb.Record, err error) {
		r.L1Block, r.SafeHead, err = db.SafeHeadAtL1(ctx, l1)
		if errors.Is(err, safedb.ErrNotFound) || errors.Is(err, safedb.ErrGap) {
			return r, errEnd
		}
		return r, err
	}
	return s.openDenyList(filepath.Join(path, "..", "denylist"))
}

// openDenyList opens the one that a supernode has beside each SafeDB.
func (s *Source) openDenyList(dir string) error {
	lock := flock.New(filepath.Join(dir, "denylist.db")) // opening the list would wait for its lock without an end
	free, err := lock.TryLock()
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !free:
		return fmt.Errorf("a running node has %s: expected that node's URL", dir)
	}
	if err := lock.Unlock(); err != nil {
		return err
	}
	list, err := chain_container.OpenDenyList(dir)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, func() { _ = list.Close() })
	s.original = func(_ context.Context, block uint64) (*eth.OutputV0, error) { return list.LastDeniedOutputV0(block) }
	return nil
}
