// spec/lane.md.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { Field } from '@noble/curves/abstract/modular'
import { p256 } from '@noble/curves/p256'
import { concat, type Hex, hexToBytes, size, slice, toHex, toRlp } from 'viem'
import { ascending, type Derive, keccak, personal, signer, sum, tag, type Values } from './notation.js'
import { decode, encode, must, Reader, write } from './schema.js'

type Envelope = { Header: { Sender: Hex; Chains: bigint[]; Gas: bigint; Expiry: bigint }; Ciphertext: Hex; Signature: Hex }

export const envelope: Derive = (encoding) => {
  const { Header: h, Ciphertext, Signature } = decode<Envelope>('Envelope', encoding)
  const length = size(Ciphertext) - (2 * 33 + 3 * 32)
  const id = keccak(encode('Header', h), Ciphertext)
  must('L', length >= 512 && length <= 32_768 && Number.isInteger(Math.log2(length)))
  must('L', h.Chains.length >= 1 && h.Chains.length <= 32 && ascending(h.Chains))
  must('L', h.Gas > 0n && h.Gas <= 8_000_000n && h.Gas % 100_000n === 0n)
  must('L', signer('strict', personal(`Encrypted bundle ${id}`), Signature) === h.Sender)
  return { id }
}

const { BASE: G, ZERO } = p256.ProjectivePoint
type Point = typeof G
const scalars = Field(p256.CURVE.n)
const point = (data: Hex) => p256.ProjectivePoint.fromHex(data.slice(2))

function H(outputLength: number, purpose: string, ...parts: (Hex | Point)[]): Hex {
  const all = [concat([tag('threshold'), toHex(`/${purpose}`)]), ...parts.map((p) => (typeof p === 'string' ? p : toHex(p.toRawBytes(true))))]
  const input = concat(all.flatMap((p) => [toHex(size(p), { size: 4 }), p]))
  return toHex(createHash('shake256', { outputLength }).update(hexToBytes(input)).digest())
}

const Hs = (purpose: string, ...parts: (Hex | Point)[]) => scalars.create(BigInt(H(48, purpose, ...parts)))

const unmask = (data: Hex, purpose: string, secret: Hex | Point) => toHex(BigInt(data) ^ BigInt(H(size(data), purpose, secret)), { size: size(data) })

function secondGenerator(n = 0): Point {
  try {
    return point(concat(['0x02', H(32, 'generator', toHex(n, { size: 1 }))]))
  } catch {
    return secondGenerator(n + 1)
  }
}

/** Verifies that first = x·G and second = x·base. */
function verify(proof: Hex, purpose: string, context: (Hex | Point)[], first: Point, base: Point, second: Point): void {
  const e = BigInt(slice(proof, 0, 32))
  const f = BigInt(slice(proof, 32))
  assert.equal(Hs(purpose, ...context, first, G.multiply(f).subtract(first.multiply(e)), second, base.multiply(f).subtract(second.multiply(e))), e)
}

/** Decrypts the first envelope that a lane section opens. */
export const lane: Derive = (encoding, given) => {
  const { Shares } = decode<{ Opened: { Shares: Hex[] }[] }>('Lane', encoding).Opened[0]!
  const { Header, Ciphertext } = decode<Envelope>('Envelope', given.envelope!)
  const commitments = Shares.map((_, i) => point(slice(given.commitments!, 33 * i, 33 * (i + 1))))
  const K = commitments[0]!
  const L = encode('Header', Header)
  const c = new Reader(Ciphertext)
  const U = point(c.take(33))
  const U2 = point(c.take(33))
  verify(c.take(64), 'ciphertext', [K, L, c.rest], U, secondGenerator(), U2)

  const places = Shares.map((share) => BigInt(slice(share, 0, 1)) + 1n)
  let rK = ZERO
  for (const [i, x] of places.entries()) {
    const xU = point(slice(Shares[i]!, 1, 34))
    verify(slice(Shares[i]!, 34), 'share', [U], commitments.reduceRight((value, next) => value.multiply(x).add(next)), U, xU)
    rK = rK.add(xU.multiply(places.reduce((l, other) => (other === x ? l : scalars.div(l * other, scalars.sub(other, x))), 1n)))
  }
  const seed = unmask(c.take(32), 'mask', rK)
  const r = Hs('r', K, L, seed)
  assert(G.multiply(r).equals(U) && K.multiply(r).equals(rK))
  return { plaintext: unmask(c.rest, 'stream', seed) }
}

type Waste = { WastedGas?: bigint; CoveredGas?: bigint; Accounts?: { Address: Hex; Credit: bigint }[] }
type Settling = { Slot: bigint; Lane: { Verdicts: { Kind: bigint; Paid?: bigint }[] } }

const min = (a: bigint, b: bigint) => (a < b ? a : b)

/** Checks the waste and credit after a sealing subblock that settles every entry. */
function checkCredit(after: Waste, before: Waste & { Now: bigint; Queue: { Envelope: Envelope }[] }, { Slot, Lane }: Settling): void {
  const forgive = (gas = 0n) => gas - min(gas, 5_000_000n * (Slot - before.Now))
  let wasted = forgive(before.WastedGas)
  let covered = forgive(before.CoveredGas)
  const credits = new Map(before.Accounts?.map((a) => [a.Address, a.Credit >> (Slot / 86_400n - before.Now / 86_400n)]))
  for (const [i, { Kind, Paid = 0n }] of Lane.Verdicts.entries()) {
    const { Sender, Gas } = before.Queue[i]!.Envelope.Header
    const credit = credits.get(Sender) ?? 0n
    const price = 2n ** (covered / 15_000_000n)
    const c = min(Gas, credit / price)
    credits.set(Sender, Kind === 1n ? min(credit + 2n * Paid, 32_000_000n) : credit - c * price)
    if (Kind === 1n) continue
    covered += c
    wasted += Gas - c
  }
  const accounts = [...credits.keys()].sort().map((Address) => ({ Address, Credit: credits.get(Address) }))
  assert.deepEqual([after.WastedGas ?? 0n, after.CoveredGas ?? 0n, after.Accounts ?? []], [wasted, covered, accounts.filter((a) => a.Credit)])
}

type Holding = {
  Now: bigint
  Members: unknown[]
  Queue: { ID: Hex; Envelope: Envelope; Until: bigint; Turns?: bigint }[]
  Pause?: bigint
  Resume?: bigint
  Debt?: bigint
  Debts?: { Chain: bigint; Subblocks: bigint; Held: bigint }[]
  Spent?: { Tag: bigint; Expiry: bigint }[]
}
type Listing = { Slot: bigint; Version?: bigint; Lane: { Listed: Hex[] }; Results: { Chain: bigint }[] }

/** Checks the holds after a subblock of a later slot that has all chains, and settles nothing. */
function checkHolds(after: Holding, before: Holding, { Slot, Lane, Version, Results }: Listing): void {
  const lasts = (e: Envelope) => min(e.Header.Expiry, Slot + (Slot - before.Now > 1n ? 2n * (Slot - before.Now) : 3n))
  let pause = (before.Pause ?? 0n) >> (Slot / 600n - before.Now / 600n)
  let resume = (before.Resume ?? 0n) > Slot ? before.Resume : 0n
  const waiting = before.Queue.filter((e) => e.Until >= Slot && (e.Turns ?? 0n) < 100n)
  if (before.Queue.some((e) => !waiting.includes(e) && 3n * (e.Turns ?? 0n) > before.Members.length) && !resume) {
    pause = pause < 2n ? 4n : min(2n * pause, 1024n)
    resume = Slot + pause
  }
  const holds = waiting.map(({ Envelope, Until, Turns = 0n }) => [3n * (Turns + 1n) <= before.Members.length ? lasts(Envelope) : Until, Turns + 1n])
  const spent = (before.Spent ?? []).filter((s) => s.Expiry >= Slot)
  for (const [i, listed] of Lane.Listed.entries()) {
    const e = decode<Envelope>('Envelope', listed)
    holds.push([lasts(e), 0n])
    spent.push({ Tag: BigInt(after.Queue[waiting.length + i]!.ID) >> 192n, Expiry: e.Header.Expiry })
  }
  spent.sort((a, b) => (a.Tag < b.Tag ? -1 : 1))
  assert.equal(after.Debt ?? 0n, (before.Debt ?? 0n) + (waiting.length > 0 && Version === 3n ? 2n : -min(1n, before.Debt ?? 0n)))
  const brief = before.Queue.filter((e) => !waiting.includes(e) && e.Turns && 3n * e.Turns <= before.Members.length)
  const chains = new Set([...Results, ...(before.Debts ?? [])].map((of) => of.Chain).sort((a, b) => Number(a - b)))
  const debts = [...chains].map((Chain) => {
    const on = (e: { Envelope: Envelope }) => e.Envelope.Header.Chains.includes(Chain)
    let { Subblocks, Held } = before.Debts?.find((d) => d.Chain === Chain) ?? { Subblocks: 0n, Held: 0n }
    if (brief.some(on)) [Subblocks, Held] = [Subblocks + 30n * Held, 0n]
    if (!Results.some((r) => r.Chain === Chain)) return { Chain, Subblocks, Held }
    return waiting.some(on) ? { Chain, Subblocks: Subblocks + 2n, Held: Held + 1n } : { Chain, Subblocks: Subblocks - 1n, Held: 0n }
  })
  assert.deepEqual(after.Debts ?? [], Version === 3n ? [] : debts.filter((d) => d.Subblocks > 0n))
  assert.deepEqual([after.Queue.map((e) => [e.Until, e.Turns ?? 0n]), after.Pause ?? 0n, after.Resume ?? 0n, after.Spent ?? []], [holds, pause, resume, spent])
}

export const sharing: Derive = (encoding) => {
  const m = decode<{ Signature: Hex }>('Sharing', encoding)
  return { signer: signer('raw', keccak(tag('shares'), encode('Sharing', { ...m, Signature: '0x' })), m.Signature) }
}

export const laneState: Derive = (encoding, given): Values => {
  if (given.before) {
    const sub = decode<Listing & Settling>('Subblock', given.subblock!)
    if ((sub.Version ?? 1n) >= 3n) checkHolds(decode('LaneState', encoding), decode('LaneState', given.before), sub)
    else checkCredit(decode('LaneState', encoding), decode('LaneState', given.before), sub)
  }
  const s = decode<{ Set: Hex; Height: bigint; Run: { Committee: object } | null }>('LaneState', encoding)
  return s.Run ? { run: keccak(toRlp([s.Set, write('u64', s.Height), given.parent!, write('Committee', s.Run.Committee)])) } : {}
}

export const keygenMessage: Derive = (encoding) => {
  const m = decode<{ Signature: Hex }>('KeygenMessage', encoding)
  return { signer: signer('raw', keccak(tag('keygen'), encode('KeygenMessage', { ...m, Signature: '0x' })), m.Signature) }
}

const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b))

/** Apportions a key to the members, by brute force: the vectors' committees are small. */
export const committee: Derive = (encoding) => {
  const powers = decode<{ Members: { Power: bigint }[] }>('Committee', encoding).Members.map((m) => Number(m.Power))
  const P = sum(powers)
  for (let n = Math.min(P / powers.reduce(gcd), Math.max(powers.length, 16)); n <= 64; n++) {
    const parts = powers.map((power) => Math.floor((power * n) / P))
    const byRemainder = [...powers.keys()].sort((a, b) => ((powers[b]! * n) % P) - ((powers[a]! * n) % P))
    for (const i of byRemainder.slice(0, n - sum(parts))) parts[i]!++
    const m = (p: number, i = 0): number =>
      i === powers.length ? 0 : Math.max(m(p, i + 1), powers[i]! <= p ? parts[i]! + m(p - powers[i]!, i + 1) : 0)
    const f = m((P - 1) / 3)
    const t = m(P / 3) + 1
    const owners = Uint8Array.from(parts.flatMap((count, i) => Array<number>(count).fill(i)))
    if (t <= n - f) return { owners: toHex(owners), threshold: toHex(Math.max(t, n - 2 * f), { size: 1 }) }
  }
  return assert.fail('no committee exists')
}
