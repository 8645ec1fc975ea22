// Package mends has the tests and benchmarks of upstream's weaknesses that the patch queue
// mends, or that other packages work around (see op-node/patches/README.md):
//
//   - L2Client.L2BlockRefByNumber downloads a block only once (mended).
//   - L2Client.SystemConfigByL2Hash downloads the parent block in every slot. The
//     sequencer answers it from the blocks it has sealed itself (worked around).
//   - EngineController.ProcessPayload sends blocks to the engine that the engine has
//     stored already (mended, with AnswerStored).
//   - EngineController.SafeL2Head asks the engine for the same block several times for
//     each block (mended, with RememberCanonical).
//   - Interop.VerifiedBlockAtL1, which returns the finalized head, searches all results that
//     L1 has not finalized each time (mended: VerifiedDB remembers the search).
//   - DenyList.MaxDeniedHeight, which each slot calls, waits while the list is synced to
//     disk (mended: DenyList remembers the height).
//   - After a restart the finalized head is genesis, and the safe head the finalized one (mended).
//   - BatchStage skips a span batch if the engine does not answer during its check (mended).
//   - Span batches are accepted that Lagoon's rules refuse (mended).
//   - Answers over WebSocket have a limit that receipts of a block can exceed (mended).
//   - The verifier keeps its results when safe blocks change without an L1 reorg (mended).
//   - With Alt-DA, a node that syncs or resets can forget an expired challenge (mended).
//   - Derivation stops for good at a batch that EigenDA says to skip (mended).
//   - The verifier's results and logs grow for ever (mended).
//   - A cycle of messages has the blocks replaced that it only depends on (mended).
package mends
