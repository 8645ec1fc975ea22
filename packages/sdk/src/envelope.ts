// The form in which an encrypted bundle travels, as in op-shared-sequencer/envelope/envelope.go.
import { secp256k1 } from '@noble/curves/secp256k1'
import {
  type Address,
  bytesToHex,
  concat,
  type Hex,
  hexToBytes,
  isAddressEqual,
  isHex,
  keccak256,
  numberToHex,
  pad,
  recoverMessageAddress,
  size,
  slice,
  toRlp,
} from 'viem'
import { hashBundle, integer } from './encoding.js'
import { BundleFormError, EncryptionKeyError } from './errors.js'
import { encrypt, parsePoint, seedSize } from './threshold.js'
import type { EncryptionKey } from './types.js'

/** Signs envelopes: a local account, or a wallet client that has an account. */
export type EnvelopeSender = ({ address: Address } | { account: { address: Address } }) & {
  signMessage(parameters: { message: string }): Promise<Hex>
}

/** What everybody may read of the bundle. */
type Header = { chains: number[]; gas: bigint; expirySlot: bigint }

const minBytes = 512
const maxBytes = 32 * 1024
const gasStep = 100_000n
const maxGas = 8_000_000n

/** Encrypts an encoded bundle, and signs. Size and gas are rounded up, so that they tell little. */
export async function seal(key: EncryptionKey, { chains, gas, expirySlot }: Header, bundle: Hex, sender: EnvelopeSender): Promise<Hex> {
  const address = addressOf(sender)
  const point = isHex(key.publicKey) && parsePoint(hexToBytes(key.publicKey))
  if (!point) throw new EncryptionKeyError(`The key ${key.publicKey} is no compressed point of P-256: ask another operator.`)
  if (size(bundle) > maxBytes)
    throw new BundleFormError(`The bundle has ${size(bundle)} bytes: an encrypted one may have ${maxBytes}.`)
  if (gas === 0n || gas > maxGas)
    throw new BundleFormError(`The bundle needs ${gas} gas, an encrypted one may have 1 to ${maxGas}: change the gas limits of its transactions.`)
  const header = [
    key.set,
    integer(key.epoch),
    address,
    hashBundle(bundle),
    [...new Set(chains)].sort((a, b) => a - b).map(integer),
    integer(((gas + gasStep - 1n) / gasStep) * gasStep),
    integer(expirySlot),
  ]
  let padded = minBytes
  while (padded < size(bundle)) padded *= 2
  const label = toRlp(header, 'bytes')
  const message = pad(hexToBytes(bundle), { dir: 'right', size: padded })
  const ciphertext = encrypt(point, label, message, crypto.getRandomValues(new Uint8Array(seedSize)))
  const text = `Encrypted bundle ${keccak256(concat([label, ciphertext]))}`
  return toRlp([header, bytesToHex(ciphertext), await canonical(await sender.signMessage({ message: text }), text, address)])
}

export function addressOf(sender: EnvelopeSender): Address {
  const address = typeof sender?.signMessage === 'function' && ('address' in sender ? sender.address : sender.account?.address)
  if (!address)
    throw new BundleFormError('Nobody can sign the envelope: expected as account a local one, or a wallet client that has an account.')
  return address
}

/** The only form that operators take: a low s, and 27 or 28 as v. Signers differ in both, so v is found by trying. */
async function canonical(given: Hex, message: string, address: Address): Promise<Hex> {
  const { n } = secp256k1.CURVE
  const s = isHex(given) && size(given) === 65 ? BigInt(slice(given, 32, 64)) : n
  if (s < n)
    for (const v of ['0x1b', '0x1c'] as const) {
      const signature = concat([slice(given, 0, 32), numberToHex(s > n / 2n ? n - s : s, { size: 32 }), v])
      const signer = await recoverMessageAddress({ message, signature }).catch(() => undefined)
      if (signer && isAddressEqual(signer, address)) return signature
    }
  throw new BundleFormError(`The envelope's signature is not by the key of ${address}: use an account that is no contract.`)
}
