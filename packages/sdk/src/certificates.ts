import { type Client, type Hash, numberToHex } from 'viem'
import { RateLimitError, SequencerUnavailableError } from './errors.js'
import { checkOptions } from './input.js'
import { type Certificate, type Certified, followHandOvers, type ProvenReceipt, proves, type Trust, type Verified, verifyCertified } from './proofs.js'
import { request } from './rpc.js'
import type { BundleStatus } from './types.js'

/** What a certificate is asked for by. With none of these it is the newest. */
export type CertificateSubject = { height: bigint } | { slot: bigint } | { bundleHash: Hash } | { transactionHash: Hash; chainId: number } | object

export type GetCertificateParameters = CertificateSubject & {
  trust: Trust
  /** Between two questions, in ms. @default 200 */
  pollingInterval?: number | undefined
  /** How long a pending certificate is waited for, in ms. @default 30_000 */
  timeout?: number | undefined
  signal?: AbortSignal | undefined
}

export type GetCertificateReturnType = Verified & {
  /** What was verified, with all hand-overs since the given trust: for a verifier on chain. */
  certified: Certified
}

/** An answer has at most this many. */
const maxHandOvers = 64

/**
 * Waits for a certificate and checks it, across all changes of the set since `trust`. It does not rely on the node.
 *
 * Errors: `CertificateError`, `SequencerUnavailableError`, `UnknownBundleError`.
 */
export async function getCertificate(client: Client, parameters: GetCertificateParameters): Promise<GetCertificateReturnType> {
  checkOptions('getCertificate', parameters, ['trust', 'height', 'slot', 'bundleHash', 'transactionHash', 'chainId', 'pollingInterval', 'timeout', 'signal'])
  const { pollingInterval = 200, timeout = 30_000, signal } = parameters
  const { height, slot, bundleHash, transactionHash, chainId } = parameters as { height?: bigint; slot?: bigint; bundleHash?: Hash; transactionHash?: Hash; chainId?: number }
  const hex = (n: bigint | number | undefined) => (n === undefined ? undefined : numberToHex(n))
  const args = { height: hex(height), slot: hex(slot), bundleHash, txHash: transactionHash, chainId: hex(chainId) }
  const end = Date.now() + timeout
  const handOvers: Certificate[] = []
  for (let trust = parameters.trust; ; ) {
    signal?.throwIfAborted()
    const answer = await request(client, 'sharedseq_certificate', [{ ...args, since: hex(BigInt(trust.epoch)) }]).catch((error) => {
      const soon = error instanceof RateLimitError || (error instanceof SequencerUnavailableError && error.kind === 'pending')
      if (!soon || Date.now() >= end) throw error
    })
    handOvers.push(...(answer?.handOvers ?? []))
    if (!answer) await new Promise((resolve) => setTimeout(resolve, pollingInterval))
    else if (answer.handOvers.length >= maxHandOvers) trust = followHandOvers(trust, answer.handOvers)
    else {
      const verified = verifyCertified(trust, answer)
      const { statement, receipts } = verified
      const asked = (r: ProvenReceipt) => (bundleHash ? r.bundleHash === bundleHash.toLowerCase() : r.transactionHash === transactionHash?.toLowerCase() && r.chainId === chainId)
      const distinct = new Set(receipts.map((r) => `${r.chainId} ${r.transactionIndex}`)).size === receipts.length
      proves('C8', height === undefined || BigInt(statement.height) === BigInt(height), 'the certificate is of another height')
      proves('C8', slot === undefined || (BigInt(statement.slot) === BigInt(slot) && statement.blocks.some((b) => b.state !== 'open')), 'the certificate does not seal the slot')
      proves('C8', distinct && receipts.every(asked) && (receipts.length > 0 || !(bundleHash || transactionHash)), 'the receipts are not those that were asked for')
      return { ...verified, certified: { ...answer, handOvers } }
    }
  }
}

/** Checks that a bundle ran in the status's slot, and each item's chain, transaction, block and outcome. */
export async function verifyExecution(client: Client, bundleHash: Hash, status: BundleStatus, options: GetCertificateParameters): Promise<void> {
  const { statement, receipts } = await getCertificate(client, { ...options, bundleHash })
  const items = status.items ?? []
  proves('C8', status.bundleHash === bundleHash.toLowerCase() && status.slot === BigInt(statement.slot), 'the bundle ran in another slot')
  proves('C8', receipts.every((r) => items.some((item) => item.transactionHash === r.transactionHash)), 'the status omits a transaction')
  for (const { transactionHash, chainId, blockNumber, status: outcome } of items) {
    // A bundle that was completed after a reorg has items in an earlier slot.
    const r = receipts.find((r) => r.transactionHash === transactionHash) ?? (await getCertificate(client, { ...options, transactionHash, chainId })).receipts[0]!
    proves('C8', r.bundleHash === status.bundleHash && r.chainId === chainId && r.blockNumber === blockNumber && r.status === outcome, `${transactionHash} ran otherwise than the status says`)
  }
}
