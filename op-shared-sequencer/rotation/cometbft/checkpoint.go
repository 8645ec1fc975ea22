package cometbft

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

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
)

// checkpoint is what CometBFT needs to go on after a slot. Unlike a node after CometBFT's own state sync, a
// node with the extended votes can vote at the very next height, so it can end a halt.
type checkpoint struct {
	state *state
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
	s, votes, err := decodeAgreement(agreement)
	if err != nil {
		return nil, err
	}
	if len(votes) == 0 {
		return nil, errors.New("the slot has no votes")
	}
	agreed, _, err := parseVotes(votes[len(votes)-1])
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
	if !id.Equals(agreed.BlockID) {
		return nil, fmt.Errorf("it is block %s, agreed is %s", id, agreed.BlockID)
	}
	if c.votes, err = types.ExtendedCommitFromProto(sent.ExtCommit); err != nil {
		return nil, err
	}
	if err := s.last.VerifyCommitExtended(c.block.ChainID, id, int64(s.height), c.votes); err != nil {
		return nil, err
	}
	return c, nil
}

// write makes the SharedDirs in a new directory.
func (c *checkpoint) write(dir string) (err error) {
	stores, err := openStores(dir, clock.SystemClock)
	if err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil { // the stores panic when they cannot write
			err = fmt.Errorf("consensus: write to %s: %v", dir, p)
		}
		err = errors.Join(err, stores.close())
	}()
	stores.blocks.SaveBlockWithExtendedCommit(c.block, c.parts, c.votes)
	version := sm.InitStateVersion
	version.Consensus = c.block.Version
	_, results, _ := readCarried(c.block.Txs.ToSliceOfBytes()[1:], true)
	return sm.NewStore(stores.open["state"], sm.StoreOptions{}).Bootstrap(sm.State{
		Version:         version,
		ChainID:         c.block.ChainID,
		InitialHeight:   1,
		LastBlockHeight: c.block.Height,
		LastBlockID:     c.votes.BlockID,
		LastBlockTime:   c.block.Time,
		LastValidators:  c.state.last,
		Validators:      c.state.now,
		NextValidators:  c.state.next,
		ConsensusParams: *consensusParams(true),
		LastResultsHash: sm.TxResultsHash(results),
		AppHash:         c.state.hash[:],
		// Later heights refer to these, at which Bootstrap stores voters and parameters.
		LastHeightValidatorsChanged:      c.block.Height + 2,
		LastHeightConsensusParamsChanged: c.block.Height + 1,
	})
}

// WriteCheckpoint makes SharedDirs in the new directory to, from which a node goes on after the slot with this
// agreement. It reads the slot's last block from dir, whose node may run. It can fail while that node
// compacts its store, and can be called again then.
func WriteCheckpoint(dir string, agreement []byte, to string) error {
	s, _, err := decodeAgreement(agreement)
	if err != nil {
		return err
	}
	encoded, err := peekBlock(dir, s.height)
	if err != nil {
		return fmt.Errorf("consensus: blocks in %s: %w", dir, err)
	}
	c, err := newCheckpoint(agreement, encoded)
	if err != nil {
		return fmt.Errorf("consensus: height %d in %s: %w", s.height, dir, err)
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
