import { db } from 'ponder:api'
import { totals } from 'ponder:schema'
import { Hono } from 'hono'

export default new Hono().get('/totals', async (c) => c.json(await db.select().from(totals).orderBy(totals.block)))
