// A Subsquid indexer, which tells its parent of a contract's logs, calls and changed slots.
const { EvmBatchProcessor } = require('@subsquid/evm-processor')

const { GATEWAY, ADDRESS, FROM, TO } = process.env
const seen = []
const store = { connect: async () => ({ height: -1, hash: '0x' }), transact: (_, work) => work() }

new EvmBatchProcessor()
  .setRpcEndpoint(GATEWAY)
  .setRpcDataIngestionSettings({ useDebugApiForStateDiffs: true })
  .setFinalityConfirmation(1)
  .setBlockRange({ from: Number(FROM), to: Number(TO) })
  .addLog({ address: [ADDRESS] })
  .addTrace({ callTo: [ADDRESS] })
  .addStateDiff({ address: [ADDRESS] })
  .run(store, async ({ blocks }) => {
    for (const { header, logs, traces, stateDiffs } of blocks)
      if (traces.length) seen.push({ block: header.height, logs: logs.length, calls: traces.length, slots: stateDiffs.length })
    await new Promise((sent) => process.send(seen, sent))
  })
