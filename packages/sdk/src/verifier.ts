// Arguments for the contracts CertificateVerifier and CertificateVerifierV2, and for the library Certificates.
import { concat, type Hash } from 'viem'
import { blockLeaf, blockStates, type Certificate, halves, membersOf, proves, type ReceiptProof, type Trust, treeRoot } from './proofs.js'

/** For the constructor of `CertificateVerifier`. */
export function verifierArgs({ set, epoch, signers }: Trust) {
  return [set, BigInt(epoch), signers] as const
}

/** For `verify` and `handOver`. */
export function certificateArgs({ statement, signers, signatures }: Certificate) {
  const { set: _, blocks, ...s } = statement
  const numbers = { height: BigInt(s.height), slot: BigInt(s.slot), index: BigInt(s.index), givenUp: BigInt(s.givenUp) }
  const certificate = {
    statement: { ...s, ...numbers, blocksRoot: treeRoot(blocks.map(blockLeaf)) },
    epoch: BigInt(signers.epoch),
    previous: signers.previous,
    members: membersOf(signers),
    signatures: concat(signatures),
  }
  return [certificate] as const
}

/** For `verifyBlock`. Error: `CertificateError` if the chain has no block in the statement. */
export function blockArgs(certificate: Certificate, chainId: number | bigint) {
  const { blocks, height } = certificate.statement
  const at = blocks.findIndex((b) => BigInt(b.chainId) === BigInt(chainId))
  const b = blocks[at]
  proves('C5', b, `height ${height} has no block of chain ${chainId}`)
  const block = {
    ...b,
    chainId: BigInt(b.chainId),
    number: BigInt(b.number),
    state: blockStates.indexOf(b.state),
    l1OriginNumber: BigInt(b.l1OriginNumber),
    transactions: BigInt(b.transactions),
    gasUsed: BigInt(b.gasUsed),
  }
  return [...certificateArgs(certificate), block, treePath(blocks.map(blockLeaf), at)] as const
}

/** For `verifyReceipt`. Errors: those of `blockArgs`. */
export function receiptArgs(certificate: Certificate, { chainId, index, ...proof }: ReceiptProof) {
  const [encoded, agreed, blockPath] = blockArgs(certificate, BigInt(chainId))
  return [encoded, { ...proof, agreed, blockPath, index: BigInt(index) }] as const
}

function treePath(leaves: Hash[], at: number): Hash[] {
  if (leaves.length === 1) return []
  const [left, right] = halves(leaves)
  return at < left.length ? [...treePath(left, at), treeRoot(right)] : [...treePath(right, at - left.length), treeRoot(left)]
}
