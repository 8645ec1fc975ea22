import { ponder } from 'ponder:registry'
import { totals } from 'ponder:schema'

ponder.on('Front:Added', async ({ event, context }) => {
  const total = await context.client.readContract({ abi: context.contracts.Front.abi, address: event.log.address, functionName: 'total' })
  await context.db.insert(totals).values({ block: Number(event.block.number), total: Number(total) })
})
