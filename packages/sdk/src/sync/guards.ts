// Calls that make an intent fail on chain, whoever leads: for a result out of bounds, and for a user operation that has failed.
import { encodeFunctionData, maxUint256, numberToHex } from 'viem'
import { syncIntentsAbi as abi } from '../abis.js'
import { BundleFormError } from '../errors.js'
import { onlyKnown } from '../input.js'
import { operationsIn } from '../logs.js'
import type { IntentCall } from '../types.js'
import { syncIntentsAddress as to } from './router.js'

/** Limits for a word of a call's result, as an unsigned number. They are inclusive, and count as one of an intent's 16 calls. */
export type ResultBound = {
  /** Counts 32 bytes each. @default 0 */
  word?: number | undefined
  min?: bigint | undefined
  max?: bigint | undefined
}

/** The last call of a user operation with this nonce. A revert takes the mark back, so its intent can require it. */
export function operationMark({ nonce }: { nonce: bigint }) {
  return { to, value: 0n, data: encodeFunctionData({ abi, functionName: 'mark', args: [tagOf(nonce)] }) } as const
}

const tagOf = (nonce: bigint) => numberToHex(nonce, { size: 32 })

/** The calls that check the result of the intent's call `index`. */
export function boundGuards(bounds: readonly ResultBound[], index: number, home: number, version: 1 | 2): IntentCall[] {
  return bounds.map((bound) => {
    if (version !== 2) throw new BundleFormError(`Call ${index} has bounds, which the first router cannot check: expected no version: 1.`)
    onlyKnown(`A bound of call ${index}`, bound, ['word', 'min', 'max'])
    if ((bound.min ?? bound.max) === undefined) throw new BundleFormError(`A bound of call ${index} limits nothing: expected min or max.`)
    const { word = 0, min = 0n, max = maxUint256 } = bound
    return { chainId: home, to, value: 0n, data: encodeFunctionData({ abi, functionName: 'requireResult', args: [BigInt(index), BigInt(word), min, max] }) }
  })
}

/** The calls that require the marks of user operations, and a warning for each operation that has none. */
export function operationGuards(calls: readonly IntentCall[], version: 1 | 2): { guards: IntentCall[]; warnings: string[] } {
  const operations = calls.flatMap(({ chainId, data }) => operationsIn(data).map((operation) => ({ ...operation, chainId })))
  const guards: IntentCall[] = []
  const warnings: string[] = []
  for (const { chainId, sender, nonce, callData } of operations)
    if (callData.includes(operationMark({ nonce }).data.slice(2)))
      guards.push({ chainId, to, value: 0n, data: encodeFunctionData({ abi, functionName: 'requireMark', args: [sender, tagOf(nonce)] }) })
    else if (calls.length > 1 || operations.length > 1)
      warnings.push(`If the user operation of ${sender} fails, a dishonest leader could run the rest: end its calls with operationMark({ nonce }).`)
  if (version === 2 && warnings[0]) throw new BundleFormError(warnings[0])
  return { guards, warnings }
}
