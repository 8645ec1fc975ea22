import { onchainTable } from 'ponder'

export const totals = onchainTable('totals', (t) => ({ block: t.integer().primaryKey(), total: t.integer().notNull() }))
