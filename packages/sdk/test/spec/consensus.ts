// spec/consensus.md.
import { type Hex, size, slice } from 'viem'
import { envelope } from './lane.js'
import { ascending, type Derive, keccak, personal, signer, tag } from './notation.js'
import { signedChange } from './operators.js'
import { decode, encode, must, Reader } from './schema.js'
import { bundle, cancelText } from './sequence.js'
import { announcement, readFrames } from './versions.js'

function chainsOf(encoding: Hex): Hex {
  const ready = decode<bigint[]>('Ready', encoding)
  must('R', ascending(ready) && ready.length <= 256)
  return encode('Ready', ready.filter(Boolean))
}

export const voteExtension: Derive = (encoding) => {
  const r = new Reader(encoding)
  return { chains: chainsOf(r.rlpList()), lane: r.rest }
}

export const framedVoteExtension: Derive = (encoding) => {
  const frames = readFrames(encoding)
  const [ready, lane = '0x'] = [0n, 1n].map((kind) => frames.find((frame) => frame.Kind === kind)?.Data)
  must('X', ready && size(encoding) <= size(ready) + size(lane) + 256)
  return { chains: chainsOf(ready), lane }
}

const greeting: Derive = (content, given) => ({ signer: signer('raw', keccak(tag('node'), given.set!, given.node!), content) })

const cancellation: Derive = (content) => ({ signer: signer('wallet', personal(cancelText(slice(content, 0, 32))), slice(content, 32)) })

export const gossip: Derive = (encoding, given) =>
  [bundle, signedChange, greeting, cancellation, envelope, announcement, signedChange][Number(slice(encoding, 0, 1))]!(slice(encoding, 1), given)
