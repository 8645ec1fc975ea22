// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package pathdb

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/log"
)

var errStaleJournal = errors.New("the journal is from before a rewind")

// discardStaleJournal deletes the journal, and returns an error, if the state history does not lead to its disk layer.
//
// Earlier versions kept the journal of the last clean stop when they rewound into its write buffer. After a crash its
// persistent root still matches, but the history ends before its disk layer, or has become that of another chain.
func (db *Database) discardStaleJournal(head layer) error {
	for head.parentLayer() != nil {
		head = head.parentLayer()
	}
	disk := head.(*diskLayer)
	if disk.stateID() == rawdb.ReadPersistentStateID(db.diskdb) {
		return nil // its write buffer is empty
	}
	stale, err := db.historyContradicts(disk)
	if err != nil {
		// The journal may have the only copy of recent states. Opening the history comes next, and stops on a real fault.
		log.Warn("Cannot compare the journal with the state history", "err", err)
		return nil
	}
	if !stale {
		return nil
	}
	disk.resetCache()
	reason := fmt.Errorf("%w: the state history does not lead to state #%d, %x", errStaleJournal, disk.stateID(), disk.rootHash())
	if db.readOnly {
		return reason
	}
	return errors.Join(reason, db.deleteJournal())
}

func (db *Database) historyContradicts(disk *diskLayer) (bool, error) {
	ancient, err := db.diskdb.AncientDatadir()
	if err != nil || ancient == "" {
		return false, nil // it keeps no history on disk
	}
	history, err := rawdb.NewStateFreezer(ancient, db.isVerkle, db.readOnly)
	if err != nil {
		return false, err
	}
	defer history.Close()

	newest, err := history.Ancients()
	if err != nil {
		return false, err
	}
	if disk.stateID() > newest {
		return true, nil
	}
	transition, err := readStateHistoryMeta(history, disk.stateID())
	if err != nil {
		return false, err
	}
	return transition.root != disk.rootHash(), nil
}
