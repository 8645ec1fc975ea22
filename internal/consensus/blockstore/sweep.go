package blockstore

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	dbm "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/evidence"
	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/store"
	"github.com/ethereum/go-ethereum/log"
)

// When CometBFT prunes a height, it spares the records that evidence of double votes may still need, and
// never returns to them. A sweep deletes them. It goes by the keys that exist and remembers nothing, so
// it also finds what earlier versions left behind, and can be interrupted anywhere.

const (
	sweepEvery = 6 * time.Hour
	// sweepChunk bounds the keys of one compaction. A long one would stall the commits' writes.
	sweepChunk = 100_000
	// sweepBatch bounds the keys of one write, for which a commit may have to wait.
	sweepBatch = 1000
)

// KeepSwept sweeps the stores until ctx ends.
func (s *Stores) KeepSwept(ctx context.Context, logger log.Logger) {
	for wait := time.Duration(0); s.began.clock.SleepCtx(ctx, wait) == nil; wait = sweepEvery {
		if err := s.sweep(ctx, sweepChunk); err != nil && ctx.Err() == nil {
			logger.Warn("Old consensus records are not deleted: check the disk", "err", err)
		}
	}
}

// sweep deletes the records of pruned heights that nothing can need any more.
func (s *Stores) sweep(ctx context.Context, chunk int) error {
	blocks, states := s.open["blockstore"], s.open["state"]
	// To replay the first block, CometBFT reads who voted for the one before.
	pruned := store.LoadBlockStoreState(blocks).Base - 1
	state, err := sm.NewStore(states, sm.StoreOptions{}).Load()
	if err != nil {
		return fmt.Errorf("reading the state: %w", err)
	}
	expired := int64(sort.Search(int(pruned), func(h int) bool {
		meta := s.Blocks.LoadBlockMeta(int64(h))
		return meta != nil && !evidence.IsEvidenceExpired(state.LastBlockHeight, state.LastBlockTime, int64(h), meta.Header.Time, state.ConsensusParams.Evidence)
	}))
	for _, l := range []leftovers{
		{db: blocks, name: "EC", below: pruned}, // evidence needs no vote extensions
		{db: blocks, name: "C", below: expired},
		{db: blocks, name: "H", below: expired},
		{db: states, name: "validatorsKey", below: expired, keep: hasValidators},
	} {
		if err := l.sweep(ctx, chunk); err != nil {
			return fmt.Errorf("records %s below height %d: %w", l.name, l.below, err)
		}
	}
	return nil
}

// hasValidators says whether a record is one of the few with a whole set, to which later records refer.
func hasValidators(record []byte) bool {
	var info cmtstate.ValidatorsInfo
	return info.Unmarshal(record) != nil || info.ValidatorSet != nil
}

// leftovers are the records "<name>:<height>" below a height. Heights are decimal, so keys are not in their order.
type leftovers struct {
	db    dbm.DB
	name  string
	below int64
	keep  func(record []byte) bool // optional
}

func (l leftovers) sweep(ctx context.Context, chunk int) error {
	for from := []byte(l.name + ":"); from != nil && ctx.Err() == nil; {
		keys, next, err := l.find(from, chunk)
		if err != nil {
			return err
		}
		from = next
		if len(keys) == 0 {
			continue
		}
		for batch := range slices.Chunk(keys, sweepBatch) {
			if err := l.delete(batch); err != nil {
				return err
			}
		}
		// Nothing writes among old keys, so LevelDB would not free their space by itself.
		if err := l.db.Compact(keys[0], keys[len(keys)-1]); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// find returns the leftovers among n keys, and the key after those: nil at the end.
func (l leftovers) find(from []byte, n int) (keys [][]byte, next []byte, err error) {
	it, err := l.db.Iterator(from, []byte(l.name+";")) // the character after ':'
	if err != nil {
		return nil, nil, err
	}
	defer it.Close()
	for ; it.Valid(); it.Next() {
		key := bytes.Clone(it.Key())
		if n == 0 {
			return keys, key, nil
		}
		n--
		height, err := strconv.ParseInt(string(key[len(l.name)+1:]), 10, 64)
		outdated := err == nil && height < l.below
		if outdated && (l.keep == nil || !l.keep(it.Value())) {
			keys = append(keys, key)
		}
	}
	return keys, nil, it.Error()
}

func (l leftovers) delete(keys [][]byte) error {
	batch := l.db.NewBatch()
	defer batch.Close()
	for _, key := range keys {
		if err := batch.Delete(key); err != nil {
			return err
		}
	}
	return batch.Write()
}
