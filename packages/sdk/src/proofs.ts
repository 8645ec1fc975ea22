// Checks of certificates, by spec/certificates.md. Nothing here asks a node.
import { secp256k1 } from '@noble/curves/secp256k1'
import { type Address, BaseError, concat, fromRlp, type Hash, type Hex, keccak256, numberToHex, size, slice, stringToHex, toRlp, zeroHash } from 'viem'

/** The signers that you believe in, as `sharedseq certificate trust` prints them. Get them elsewhere than from the node that you check. */
export type Trust = { set: Hash; epoch: Hex | bigint | number; signers: Hash }

/** A chain's block in a statement. Quantities are hex, as on the wire. */
export type AgreedBlock = {
  chainId: Hex
  number: Hex
  state: 'open' | 'sealed' | 'deferred'
  hash: Hash
  parentHash: Hash
  l1Origin: Hash
  l1OriginNumber: Hex
  transactions: Hex
  gasUsed: Hex
  receiptsRoot: Hash
  orderRoot: Hash
}
/** What operators sign about a height. It says "agreed", not "safe". */
export type Statement = { set: Hash; height: Hex; subblock: Hash; slot: Hex; index: Hex; givenUp: Hex; signers: Hash; next: Hash; extension: Hash; blocks: AgreedBlock[] }
export type Certificate = { statement: Statement; signers: { epoch: Hex; previous: Hash; members: { address: Address; power: Hex }[] }; signatures: Hex[] }
export type ReceiptProof = { chainId: Hex; index: Hex; txHash: Hash; bundleHash: Hash; path: Hash[]; nodes: Hex[] }
/** The result of `sharedseq_certificate`: the node's claim. */
export type Certified = { certificate: Certificate; handOvers: Certificate[]; receipts: ReceiptProof[] }

export type ProvenReceipt = {
  chainId: number
  blockNumber: bigint
  transactionIndex: number
  transactionHash: Hash
  /** Zero outside of bundles. */
  bundleHash: Hash
  status: 'success' | 'reverted'
  logs: { address: Address; topics: Hash[]; data: Hex }[]
}
/** Keep `trust` for later calls: it makes answers shorter, and shuts out retired operators. */
export type Verified = { statement: Statement; digest: Hash; receipts: ProvenReceipt[]; trust: Trust }

/** An answer does not prove what it claims: the node lies, or the trust is of another set. */
export class CertificateError extends BaseError {
  override name = 'CertificateError'
  /** The rule of the specification that it breaks. */
  readonly rule: string
  constructor(rule: string, why: string) {
    super(`Not proven: ${why}.`)
    this.rule = rule
  }
}

export function proves(rule: string, holds: unknown, why: string): asserts holds {
  if (!holds) throw new CertificateError(rule, why)
}

/** Every value is checked, so that what is returned is spelt as what was hashed. */
function bytes(value: Hex, length: number): Hex {
  proves('E', typeof value === 'string' && value.length === 2 + 2 * length && /^0x[0-9a-f]*$/.test(value), `${value} is not ${length} bytes in lower-case hex`)
  return value
}
function quantity(value: Hex, length = 32): Hex {
  proves('E', typeof value === 'string' && /^0x[0-9a-f]{1,16}$/.test(value), `${value} is not a quantity`)
  return numberToHex(BigInt(value), { size: length })
}
const hashWords = (...words: Hex[]) => keccak256(concat(words.map((w) => bytes(w, 32))))
const domain = (name: string) => keccak256(stringToHex(`op-shared-sequencer/${name}/1`))
const pair = (a: Hash, b: Hash) => (a < b ? hashWords(a, b) : hashWords(b, a))

export function halves(leaves: Hash[]): [Hash[], Hash[]] {
  const left = 2 ** (31 - Math.clz32(leaves.length - 1))
  return [leaves.slice(0, left), leaves.slice(left)]
}

export function treeRoot(leaves: Hash[]): Hash {
  if (leaves.length <= 1) return leaves[0] ?? zeroHash
  const [left, right] = halves(leaves)
  return pair(treeRoot(left), treeRoot(right))
}

export const membersOf = ({ members }: Certificate['signers']) => members.map((m) => concat([bytes(m.address, 20), quantity(m.power, 12)]))

export const blockStates = ['open', 'sealed', 'deferred']

export function blockLeaf(b: AgreedBlock): Hash {
  const state = quantity(`0x${blockStates.indexOf(b.state)}`)
  const place = [quantity(b.chainId), quantity(b.number), state, b.hash, b.parentHash, b.l1Origin, quantity(b.l1OriginNumber)]
  return hashWords(...place, quantity(b.transactions), quantity(b.gasUsed), b.receiptsRoot, b.orderRoot)
}

function digestOf(s: Statement): Hash {
  const root = hashWords(quantity(s.slot), quantity(s.index), quantity(s.givenUp), s.signers, s.next, s.extension, treeRoot(s.blocks.map(blockLeaf)))
  return hashWords(domain('certificate'), s.set, quantity(s.height), s.subblock, root)
}

function signerOf(digest: Hash, signature: Hex): Address {
  const v = Number(slice(bytes(signature, 65), 64))
  try {
    const rs = secp256k1.Signature.fromCompact(signature.slice(2, 130))
    if ((v === 27 || v === 28) && !rs.hasHighS()) return slice(keccak256(rs.addRecoveryBit(v - 27).recoverPublicKey(digest.slice(2)).toRawBytes(false).slice(1)), 12)
  } catch {} // r or s is out of range
  throw new CertificateError('SIG', 'a signature is malformed')
}

function check(trust: Trust, { statement, signers, signatures }: Certificate): Hash {
  const at = `height ${statement.height}`
  const named = hashWords(domain('signers'), quantity(signers.epoch), signers.previous, ...membersOf(signers))
  proves('C1', statement.set === trust.set.toLowerCase(), `${at} is of another set`)
  const trusted = named === trust.signers.toLowerCase() && statement.signers === named && BigInt(signers.epoch) === BigInt(trust.epoch)
  proves('C1', trusted, `${at} has other signers than the trusted ones of epoch ${BigInt(trust.epoch)}`)
  const digest = digestOf(statement)
  let left = signers.members
  let power = 0n
  for (const signature of signatures) {
    const signer = signerOf(digest, signature)
    const i = left.findIndex((m) => m.address === signer)
    proves('C2', i >= 0, `a signature of ${at} is of another statement, of a stranger, repeated or out of order`)
    power += BigInt(left[i]!.power)
    left = left.slice(i + 1)
  }
  const total = signers.members.reduce((sum, m) => sum + BigInt(m.power), 0n)
  proves('C3', 3n * power > 2n * total, `${at} is signed with power ${power} of ${total}`)
  return digest
}

/** Checks hand-overs in their order, and returns the trust after the last one. Error: `CertificateError`. */
export function followHandOvers(trust: Trust, handOvers: readonly Certificate[]): Trust {
  return handOvers.reduce((t, c): Trust => {
    check(t, c)
    proves('C4', c.statement.next !== c.statement.signers, `height ${c.statement.height} hands nothing over`)
    return { set: t.set, epoch: numberToHex(BigInt(t.epoch) + 1n), signers: c.statement.next }
  }, trust)
}

/** Receipts are long, so no node of their trie is embedded in another. */
function trieValue(root: Hash, key: Hex, nodes: Hex[]): Hex {
  let next: Hex | undefined = root
  let rest = key.slice(2)
  for (const [i, node] of nodes.entries()) {
    proves('C7', keccak256(bytes(node, size(node))) === next, 'a node is not in the trie of receipts')
    const items = fromRlp(node) as Hex[]
    if (items.length === 17) {
      next = items[Number.parseInt(rest.slice(0, 1), 16)]
      rest = rest.slice(1)
      continue
    }
    const flags = Number(items[0]![2])
    const path = items[0]!.slice(4 - (flags & 1))
    if (flags & 2 && path === rest && i === nodes.length - 1) return items[1]!
    if (flags & 2 || !rest.startsWith(path)) break
    next = items[1]
    rest = rest.slice(path.length)
  }
  throw new CertificateError('C7', 'the nodes do not end at the receipt')
}

function receiptOf(s: Statement, p: ReceiptProof): ProvenReceipt {
  const block = s.blocks.find((b) => quantity(b.chainId) === quantity(p.chainId))
  proves('C5', block && block.state !== 'open', `height ${s.height} completes no block of chain ${p.chainId}`)
  const root = p.path.reduce((node, sibling) => pair(node, sibling), hashWords(quantity(p.index), p.txHash, p.bundleHash))
  proves('C6', root === block.orderRoot, `the block does not have ${p.txHash} there`)
  const index = Number(p.index)
  const data = trieValue(block.receiptsRoot, toRlp(index === 0 ? '0x' : numberToHex(index)), p.nodes)
  const typed = Number(slice(data, 0, 1)) < 0x80
  const [status, , , logs] = fromRlp(typed ? slice(data, 1) : data) as [Hex, Hex, Hex, [Address, Hash[], Hex][]]
  return {
    chainId: Number(p.chainId),
    blockNumber: BigInt(block.number),
    transactionIndex: index,
    transactionHash: p.txHash,
    bundleHash: p.bundleHash,
    status: status === '0x01' ? 'success' : 'reverted',
    logs: logs.map(([address, topics, data]) => ({ address, topics, data })),
  }
}

/** Checks an answer that you have already. Whether it is about what you asked is yours to compare. Error: `CertificateError`. */
export function verifyCertified(trust: Trust, { certificate, handOvers, receipts }: Certified): Verified {
  const last = followHandOvers(trust, handOvers)
  const digest = check(last, certificate)
  return { statement: certificate.statement, digest, receipts: receipts.map((p) => receiptOf(certificate.statement, p)), trust: last }
}
