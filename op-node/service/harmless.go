package service

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// harmless has the warnings and errors that a healthy node logs, nearly all in upstream's code, by message. Many also report real faults, so
// each has a condition.
var harmless = map[string]func(*slog.Record) bool{
	// The verifier and the drivers each hear of L1's finality by themselves, and the lower head counts.
	"super authority finalized a block ahead of local finalized; using local finalized": always,
	// L1 has finalized a block that the verifier has not reached yet. The finalizer tries again.
	"Block must be safe before it can be finalized": always,
	// A poll has missed a block. If that hides a reorg, derivation warns of it.
	"L1 head signal indicates a possible L1 re-org": func(r *slog.Record) bool {
		before, known := attribute(r, "old_l1_head").(eth.L1BlockRef)
		now, _ := attribute(r, "new_l1_head").(eth.L1BlockRef)
		return known && now.Number > before.Number+1
	},

	// Every start.
	"syncmode.offset-el-safe is ineffective unless --syncmode=execution-layer; ignoring configured value": says("configured_offset", "12h0m0s"), // its default

	"super authority safe head ahead of local safe head, using local safe": says("local_safe", eth.L2BlockRef{}.String()),

	// op-node's own miner, over an unpatched client. The executor has the failsafe.
	"Miner backend does not implement BackendWithInterop, skipping interop failsafe detection": always,

	// A client that starts with the node. If it takes long, "Starting without an engine" follows.
	"Waiting for engine":               says("err", "connection refused"),
	"Waiting for the execution client": says("err", "connection refused"),

	"error determining l2 block at given timestamp": says("err", "virtual node not"),
	"failed to progress and record interop":         says("err", "virtual node not"),
	"Deriver system is resetting":                   says("err", "until Engine has been reset"),
	"interop cold start step failed, will retry":    says("err", "virtual node not"),
	"SyncStatus: virtual node not initialized":      always,

	// Every stop, of this node or of a peer.
	"Error stopping pool":                            says("err", "already stopped"),
	"Stopped accept routine, as transport is closed": always,
	"Stopping peer for error":                        says("err", "EOF", "connection reset by peer", "broken pipe"),

	// The owner's other follower has just published the same block.
	"failed to publish newly created block": says("err", "validation ignored"),
}

// isHarmless says whether a warning or an error tells of no fault of this node. A caller's failed request is none,
// nor is work that the node has cancelled itself.
func isHarmless(r *slog.Record) bool {
	if r.Level != slog.LevelWarn && r.Level != slog.LevelError {
		return false
	}
	when, listed := harmless[r.Message]
	cancelled := context.Canceled.Error()
	return listed && when(r) || says("err", cancelled)(r) || says("error", cancelled)(r) || strings.HasPrefix(r.Message, failedCall)
}

func always(*slog.Record) bool { return true }

// says is the condition that an attribute contains one of some texts.
func says(key string, texts ...string) func(*slog.Record) bool {
	return func(r *slog.Record) bool {
		value := fmt.Sprint(attribute(r, key))
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(value, text) })
	}
}

func attribute(r *slog.Record, key string) any {
	for a := range r.Attrs {
		if a.Key == key {
			return a.Value.Any()
		}
	}
	return nil
}
