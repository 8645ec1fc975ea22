// What people type: numbers and names of options.
import { BundleFormError } from './errors.js'

/** A number as people and files have it: `901`, `901n`, `'901'` or `'0x385'`; undefined if it is none. */
export function wholeNumber(value: unknown): bigint | undefined {
  // Numbers that have lost digits are not taken.
  if (typeof value === 'number') return Number.isSafeInteger(value) && value >= 0 ? BigInt(value) : undefined
  if (typeof value === 'bigint') return value >= 0n ? value : undefined
  if (typeof value !== 'string' || !/^\s*(\d+|0x[\da-f]+)\s*$/i.test(value)) return undefined
  return BigInt(value.trim().toLowerCase())
}

/** Refuses options that would be left out: misspelt ones, and those of a newer version. */
export function onlyKnown(what: string, given: object, known: readonly string[]): void {
  for (const [name, value] of Object.entries(given))
    if (value !== undefined && typeof value !== 'function' && !known.includes(name))
      throw new BundleFormError(`${what} has ${name}, which is not known: expected ${known.join(', ')}.`)
}

/** Members of results, accounts and artifacts, which programs pass on whole. They ask for nothing. */
const passedOn = 'bundleHash expirySlot auction bid intent warnings envelope bundle hash hashes unmarked abi bytecode publicKey source type nonceManager'.split(' ')

const warned = new Set<string>()
const maxWarnings = 100

/**
 * Refuses options in another case or number than the known ones, such as `maxSlot`, and those in `refused`. Any other may be
 * the caller's own, and gets one warning on the console.
 */
export function checkOptions(what: string, given: object, known: readonly string[], refused: readonly string[] = []): void {
  const plain = (name: string) => name.toLowerCase().replace(/s$/, '')
  for (const [name, value] of Object.entries(given)) {
    // Builders and accounts have methods.
    if (known.includes(name) || value === undefined || (typeof value === 'function' && !name.startsWith('on'))) continue
    if ([...known, ...refused].some((k) => plain(k) === plain(name))) onlyKnown(what, { [name]: true }, known)
    const warning = `@op-shared-sequencer/sdk: ${what} has ${name}, which has no effect: expected ${known.join(', ')}.`
    if (passedOn.includes(name) || warned.has(warning) || warned.size === maxWarnings) continue
    warned.add(warning)
    console.warn(warning)
  }
}

/** What a call or a transaction can be asked in viem, in a bundle or in an intent. */
const callOptions = `account from to value data input functionName args dataSuffix nonce accessList authorizationList blobs code factory
  gas gasLimit gasPrice maxFeePerGas maxPriorityFeePerGas blockNumber blockHash blockTag blockOverrides stateOverride capabilities paymaster
  mayRevert allowFailure logs conditions firstSlot maxSlots replacementId rebate follows encrypted
  payer sponsor deadline validUntil validFor fee maxFee homeChain homeChainId version bounds token amount`.split(/\s+/)

/** {@link checkOptions} for a call, which would do something else without one of the usual options. */
export function checkCallOptions(what: string, given: object, known: readonly string[]): void {
  checkOptions(what, given, known, 'bundleHash' in given ? callOptions : [...callOptions, 'expirySlot'])
}
