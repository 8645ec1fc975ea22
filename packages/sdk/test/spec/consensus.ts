// spec/consensus.md.
import { slice } from 'viem'
import { envelope } from './lane.js'
import { ascending, type Derive, keccak, personal, signer, tag } from './notation.js'
import { signedChange } from './operators.js'
import { decode, encode, must, Reader } from './schema.js'
import { bundle, cancelText } from './sequence.js'

export const voteExtension: Derive = (encoding) => {
  const r = new Reader(encoding)
  const ready = decode<bigint[]>('Ready', r.rlpList())
  must('R', ascending(ready) && ready.length <= 256)
  return { chains: encode('Ready', ready.filter(Boolean)), lane: r.rest }
}

const greeting: Derive = (content, given) => ({ signer: signer('raw', keccak(tag('node'), given.set!, given.node!), content) })

const cancellation: Derive = (content) => ({ signer: signer('wallet', personal(cancelText(slice(content, 0, 32))), slice(content, 32)) })

export const gossip: Derive = (encoding, given) =>
  [bundle, signedChange, greeting, cancellation, envelope][Number(slice(encoding, 0, 1))]!(slice(encoding, 1), given)
