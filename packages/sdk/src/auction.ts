// What a bid counts for where bundles are auctioned.
import { inert } from './inert.js'
import type { AuctionBid } from './types.js'

/** The largest sum that was warned of. */
let warnedOf = 0n

/** Ordinary tips are uneven too. They must neither fill the console nor use up the warning, so it returns for a bid ten times as large. */
export function warnOfBid(bid: AuctionBid | undefined): void {
  if (!bid?.warning || bid.sum < 10n * warnedOf) return
  warnedOf = bid.sum
  console.warn(`A far lower bid can beat this bundle: ${inert(bid.warning)}.`)
}
