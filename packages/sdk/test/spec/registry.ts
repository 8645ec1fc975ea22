// spec/registry.md.
import assert from 'node:assert/strict'
import { ed25519 } from '@noble/curves/ed25519'
import { type Hex, hexToBytes, hexToString, numberToHex, pad, size, slice } from 'viem'
import { type Derive, domain, keccak, signer, word } from './notation.js'
import { decode, encode, isZero, must } from './schema.js'
import { within } from './versions.js'

type Operator = { Name: Hex; Address: Hex; ConsensusKey: Hex; Power: bigint }
type Entry = { Operator: Operator; Node: Hex; Chain: bigint }
type Claim = { Address: Hex; Height: bigint; Signature: Hex; Consensus: Hex }
type Update = { From: bigint; Entries: Entry[]; Claims: Claim[] }
type Seat = { Operator: Operator; Node: Hex; Granted: bigint }
type Roster = { Taken: bigint; Seats: Seat[]; Chains: { Chain: bigint; In: boolean }[] }
type OperatorSet = { ID: Hex; Operators: Operator[]; Chains: bigint[]; Roster: Roster }

const min = (a: bigint, b: bigint) => (a < b ? a : b)
const total = (list: bigint[]) => list.reduce((a, b) => a + b, 0n)
const sortBy = <T>(list: T[], key: (item: T) => bigint) => list.sort((a, b) => (key(a) < key(b) ? -1 : 1))
const seated = (s: OperatorSet, address: Hex) => s.Operators.find((o) => o.Address === address)
const seatOf = (s: OperatorSet, address: Hex) => s.Roster.Seats.find((seat) => seat.Operator.Address === address)

function readUpdate(encoding: Hex): Update {
  must('U', slice(encoding, 0, 1) === '0x01' && size(encoding) <= 65_536)
  const u = decode<Update>('Update', slice(encoding, 1))
  must('U', u.Entries.length <= 64 && u.Claims.length <= 64 && u.Entries.length + u.Claims.length > 0)
  for (const e of u.Entries) must('U', size(e.Operator.Name) <= 50 && size(e.Node) <= 300 && hexToBytes(e.Node).every((byte) => within(byte, 0x21, 0x7e)))
  return u
}

function claim(s: OperatorSet, c: Claim, height: bigint): void {
  const seat = seatOf(s, c.Address)
  must('K', seat && seat.Granted < seat.Operator.Power && within(c.Height, height - 256n, height))
  const digest = keccak(domain('claim'), s.ID, c.Address, numberToHex(c.Height, { size: 8 }))
  const { Name, ConsensusKey } = seated(s, c.Address) ?? seat.Operator
  must('K', signer('strict', digest, c.Signature) === c.Address && ed25519.verify(hexToBytes(c.Consensus), hexToBytes(digest), hexToBytes(ConsensusKey)))
  if (!seated(s, c.Address)) {
    const coming = s.Roster.Seats.filter((other) => other !== seat && other.Granted > 0n && !seated(s, other.Operator.Address))
    const others = [...s.Operators, ...coming.map((other) => other.Operator)]
    must('K', others.length < 64 && !others.some((o) => o.Name === Name || o.ConsensusKey === ConsensusKey))
  }
  seat.Granted = seat.Operator.Power
}

function take(s: OperatorSet, { Operator, Node, Chain }: Entry): void {
  const r = s.Roster
  const seat = seatOf(s, Operator.Address)
  const now = seated(s, Operator.Address)
  r.Taken++
  if (Chain) r.Chains = sortBy([...r.Chains.filter((c) => c.Chain !== Chain), { Chain, In: Operator.Power > 0n }], (c) => c.Chain)
  else if (Operator.Power === 0n) {
    if (seat) seat.Granted = seat.Operator.Power = 0n
    else if (now) r.Seats.push({ Operator: { ...now, Power: 0n }, Node: '0x', Granted: 0n })
  } else if (Operator.Power > 65_535n || !/^[\w.-]+$/.test(hexToString(Operator.Name)) || Object.values(Operator).some(isZero)) return
  else if (seat) {
    const other = !now && (seat.Operator.Name !== Operator.Name || seat.Operator.ConsensusKey !== Operator.ConsensusKey)
    Object.assign(seat, { Operator, Node, Granted: other ? 0n : min(seat.Granted, Operator.Power) })
  } else r.Seats.push({ Operator, Node, Granted: min(Operator.Power, now?.Power ?? 0n) })
  sortBy(r.Seats, (each) => BigInt(each.Operator.Address))
}

/** The boundary of a set that has no approvals to enact, and is far from its limits, except for its last chain. */
function slotBoundary(s: OperatorSet): void {
  const r = s.Roster
  r.Seats = r.Seats.filter((seat) => seat.Operator.Power > 0n || seated(s, seat.Operator.Address))
  assert(s.Operators.length > 1)
  const moves = r.Seats.map((seat) => {
    const distance = seat.Granted - (seated(s, seat.Operator.Address)?.Power ?? 0n)
    const sign = distance < 0n ? -1n : 1n
    return { seat, sign, way: distance * sign, part: 0n }
  })
  const sum = total(moves.map((move) => move.way))
  const m = min(sum, total(s.Operators.map((o) => o.Power)) / 3n || 1n)
  if (sum) for (const move of moves) move.part = (move.way * m) / sum
  while (total(moves.map((move) => move.part)) < m) moves.reduce((a, b) => (b.way - b.part > a.way - a.part ? b : a)).part++
  for (const { seat, sign, part } of moves) {
    const now = seated(s, seat.Operator.Address)
    if (now) now.Power += sign * part
    else s.Operators.push({ ...seat.Operator, Power: part })
  }
  s.Operators = sortBy(
    s.Operators.filter((o) => o.Power > 0n),
    (o) => BigInt(o.Address),
  )

  s.Chains = sortBy([...new Set([...s.Chains, ...r.Chains.filter((c) => c.In).map((c) => c.Chain)])], (id) => id)
  r.Chains = r.Chains.filter(({ Chain, In }) => {
    if (In || !s.Chains.includes(Chain)) return false
    if (s.Chains.length === 1) return true
    s.Chains = s.Chains.filter((id) => id !== Chain)
    return false
  })
}

export const update: Derive = (encoding, given) => {
  const s = decode<OperatorSet>('Set', given.before!)
  s.Roster ??= { Taken: 0n, Seats: [], Chains: [] }
  if (encoding !== '0x') {
    const u = readUpdate(encoding)
    assert.equal(u.From, s.Roster.Taken)
    for (const c of u.Claims) claim(s, c, BigInt(given.height!))
    for (const e of u.Entries) take(s, e)
  }
  slotBoundary(s)
  return { root: keccak(domain('set'), encode('Set', s)) }
}

export const standing: Derive = (encoding) => {
  const s = decode<{ Registry: Hex; Entries: bigint; Work: { Address: Hex; Since: bigint; Points: bigint }[] }>('Standing', encoding)
  const work = keccak(word(32n), word(BigInt(s.Work.length)), ...s.Work.flatMap((w) => [pad(w.Address), word(w.Since), word(w.Points)]))
  return { extension: keccak(domain('standing'), pad(s.Registry), word(s.Entries), work) }
}
