package snapshot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	dbm "github.com/cometbft/cometbft-db"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/syndtr/goleveldb/leveldb/opt"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/blockstore"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot/attest"
)

// checkpoint is what CometBFT needs to go on after a slot. Unlike a node after CometBFT's own state sync, a
// node with the extended votes can vote at the very next height, so it can end a halt.
type checkpoint struct {
	state *agreed.State
	block *types.Block
	parts *types.PartSet
	votes *types.ExtendedCommit
}

// loadBlock returns a block and its extended votes, encoded as for block sync. Errors: attest.ErrUnknown.
func loadBlock(db dbm.DB, height uint64) (digest attest.Digest, encoded []byte, err error) {
	defer func() { // the store panics when it cannot read
		if p := recover(); p != nil {
			err = fmt.Errorf("read the block of height %d: %v", height, p)
		}
	}()
	blocks := store.NewBlockStore(db)
	block := blocks.LoadBlockProto(int64(height))
	votes := blocks.LoadBlockExtendedCommit(int64(height))
	if block == nil || votes == nil {
		return digest, nil, fmt.Errorf("the block of height %d: %w", height, attest.ErrUnknown)
	}
	encoded, err = (&bcproto.BlockResponse{Block: block, ExtCommit: votes.ToProto()}).Marshal()
	digest.Hash = common.BytesToHash(votes.BlockID.Hash)
	digest.Limit = uint64(block.Size() + votes.Size()*(maxVoteBytes+types.MaxVoteExtensionSize))
	return digest, encoded, err
}

// newCheckpoint checks that what loadBlock has encoded is the last block of a slot, whose agreement is trusted.
func newCheckpoint(agreement, encoded []byte) (*checkpoint, error) {
	s, votes, err := agreed.Decode(agreement)
	if err != nil {
		return nil, err
	}
	if len(votes) == 0 {
		return nil, errors.New("the slot has no votes")
	}
	last, _, err := agreed.ParseVotes(votes[len(votes)-1])
	if err != nil {
		return nil, err
	}
	var sent bcproto.BlockResponse
	if err := sent.Unmarshal(encoded); err != nil {
		return nil, err
	}
	c := &checkpoint{state: s}
	if c.block, err = types.BlockFromProto(sent.Block); err != nil {
		return nil, err
	}
	if c.parts, err = c.block.MakePartSet(types.BlockPartSizeBytes); err != nil {
		return nil, err
	}
	id := types.BlockID{Hash: c.block.Hash(), PartSetHeader: c.parts.Header()}
	if !id.Equals(last.BlockID) {
		return nil, fmt.Errorf("it is block %s, agreed is %s", id, last.BlockID)
	}
	if c.votes, err = types.ExtendedCommitFromProto(sent.ExtCommit); err != nil {
		return nil, err
	}
	if err := s.Last.VerifyCommitExtended(c.block.ChainID, id, int64(s.Height), c.votes); err != nil {
		return nil, err
	}
	return c, nil
}

// write makes the shared directories in a new directory.
func (c *checkpoint) write(dir string) (err error) {
	stores, err := blockstore.Open(dir, clock.SystemClock)
	if err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil { // the stores panic when they cannot write
			err = fmt.Errorf("consensus: write to %s: %v", dir, p)
		}
		err = errors.Join(err, stores.Close())
	}()
	stores.Blocks.SaveBlockWithExtendedCommit(c.block, c.parts, c.votes)
	version := sm.InitStateVersion
	version.Consensus = c.block.Version
	results := agreed.Results(c.block.Txs.ToSliceOfBytes()[1:])
	return sm.NewStore(stores.Database("state"), sm.StoreOptions{}).Bootstrap(sm.State{
		Version:         version,
		ChainID:         c.block.ChainID,
		InitialHeight:   1,
		LastBlockHeight: c.block.Height,
		LastBlockID:     c.votes.BlockID,
		LastBlockTime:   c.block.Time,
		LastValidators:  c.state.Last,
		Validators:      c.state.Now,
		NextValidators:  c.state.Next,
		ConsensusParams: *agreed.ConsensusParams(true),
		LastResultsHash: sm.TxResultsHash(results),
		AppHash:         c.state.Hash[:],
		// Later heights refer to these, at which Bootstrap stores voters and parameters.
		LastHeightValidatorsChanged:      c.block.Height + 2,
		LastHeightConsensusParamsChanged: c.block.Height + 1,
	})
}

// WriteCheckpoint makes CometBFT's stores in the new directory to, from a slot's agreement and its last block in dir.
func WriteCheckpoint(dir string, agreement []byte, to string) error {
	s, _, err := agreed.Decode(agreement)
	if err != nil {
		return err
	}
	encoded, err := peekBlock(dir, s.Height)
	if err != nil {
		return fmt.Errorf("consensus: blocks in %s: %w", dir, err)
	}
	c, err := newCheckpoint(agreement, encoded)
	if err != nil {
		return fmt.Errorf("consensus: height %d in %s: %w", s.Height, dir, err)
	}
	return c.write(to)
}

// peekBlock is loadBlock for a store that another process writes to. LevelDB only appends to files and deletes
// them. So links to its files are a store as after a crash, which is opened read-only.
func peekBlock(dir string, height uint64) ([]byte, error) {
	from, err := filepath.Abs(filepath.Join(dir, "data", "blockstore.db"))
	if err != nil {
		return nil, err
	}
	files, err := os.ReadDir(from)
	if err != nil {
		return nil, err
	}
	view, err := os.MkdirTemp("", "blocks")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(view)
	if err := os.Mkdir(filepath.Join(view, "view.db"), 0o700); err != nil {
		return nil, err
	}
	for _, f := range files {
		if f.Name() == "LOCK" {
			continue
		}
		if err := os.Symlink(filepath.Join(from, f.Name()), filepath.Join(view, "view.db", f.Name())); err != nil {
			return nil, err
		}
	}
	db, err := dbm.NewGoLevelDBWithOpts("view", view, &opt.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer db.Close()
	_, encoded, err := loadBlock(db, height)
	return encoded, err
}
