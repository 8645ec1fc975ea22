// spec/registry.md.
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { ed25519 } from '@noble/curves/ed25519'
import { concat, type Hex, hexToBytes, hexToString, numberToHex, pad, size, slice } from 'viem'
import { type Derive, domain, keccak, signer, word } from './notation.js'
import { decode, encode, isZero, must } from './schema.js'
import { within } from './versions.js'

type Operator = { Name: Hex; Address: Hex; ConsensusKey: Hex; Power: bigint }
type Entry = { Operator: Operator; Node: Hex; Chain: bigint }
type Claim = { Address: Hex; Height: bigint; Signature: Hex; Consensus: Hex }
type Update = { From: bigint; Entries: Entry[]; Claims: Claim[] }
type Seat = { Operator: Operator; Node: Hex; Granted: bigint; Successor?: Hex; Since?: bigint }
type Roster = { Taken: bigint; Seats: Seat[]; Chains: { Chain: bigint; In: boolean }[] }
type Bar = { Address: Hex; Upto: bigint; Lifted: boolean }
type Holding = { Address: Hex; Power: bigint }
type OperatorSet = {
  ID: Hex
  Slot: bigint
  Operators: Operator[]
  Chains: bigint[]
  Params: { Version: bigint; RegistryVersion?: bigint }
  Roster: Roster
  Bars?: Bar[]
  Pace?: { Day: bigint; Today: Holding[]; Yesterday: Holding[] }
}

const min = (a: bigint, b: bigint) => (a < b ? a : b)
const max = (a: bigint, b: bigint) => (a > b ? a : b)
const total = (list: bigint[]) => list.reduce((a, b) => a + b, 0n)
const sortBy = <T>(list: T[], key: (item: T) => bigint) => list.sort((a, b) => (key(a) < key(b) ? -1 : 1))
const seated = (s: OperatorSet, address: Hex) => s.Operators.find((o) => o.Address === address)
const seatOf = (s: OperatorSet, address: Hex) => s.Roster.Seats.find((seat) => seat.Operator.Address === address)
const barred = (s: OperatorSet, address: Hex) => s.Bars?.some((bar) => bar.Address === address && !bar.Lifted)
const predecessor = (s: OperatorSet, address: Hex) => s.Roster.Seats.find((seat) => seat.Successor === address)
const powerIn = (list: Holding[], address: Hex) => list.find((h) => h.Address === address)?.Power ?? 0n
const holdings = (list: Holding[]) => list.map(({ Address, Power }) => ({ Address, Power }))
const byAddress = <T extends Holding>(list: T[]) => sortBy(list, (h) => BigInt(h.Address))

function readUpdate(encoding: Hex): Update {
  must('U', slice(encoding, 0, 1) === '0x01' && size(encoding) <= 65_536)
  const u = decode<Update>('Update', slice(encoding, 1))
  must('U', u.Entries.length <= 64 && u.Claims.length <= 64 && u.Entries.length + u.Claims.length > 0)
  for (const e of u.Entries) must('U', size(e.Operator.Name) <= 50 && size(e.Node) <= 300 && hexToBytes(e.Node).every((byte) => within(byte, 0x21, 0x7e)))
  return u
}

function claim(s: OperatorSet, c: Claim, height: bigint): void {
  const seat = seatOf(s, c.Address)
  must('K', seat && !barred(s, c.Address) && seat.Granted < seat.Operator.Power && within(c.Height, height - 256n, height))
  const before = predecessor(s, c.Address)?.Operator.Address
  must('K', !before || !barred(s, before))
  const digest = keccak(domain('claim'), s.ID, c.Address, numberToHex(c.Height, { size: 8 }))
  const { Name, ConsensusKey } = seated(s, c.Address) ?? seat.Operator
  must('K', signer('strict', digest, c.Signature) === c.Address && ed25519.verify(hexToBytes(c.Consensus), hexToBytes(digest), hexToBytes(ConsensusKey)))
  if (!seated(s, c.Address)) {
    const coming = s.Roster.Seats.filter((other) => other !== seat && other.Granted > 0n && !seated(s, other.Operator.Address))
    const others = [...s.Operators, ...coming.map((other) => other.Operator)].filter((o) => o.Address !== before || o.ConsensusKey === ConsensusKey)
    must('K', others.length < 64 && !others.some((o) => o.Name === Name || o.ConsensusKey === ConsensusKey))
  }
  seat.Granted = seat.Operator.Power
}

function take(s: OperatorSet, { Operator, Node, Chain }: Entry): void {
  const r = s.Roster
  const seat = seatOf(s, Operator.Address)
  const now = seated(s, Operator.Address)
  r.Taken++
  if (!Chain && s.Params.RegistryVersion === 2n) {
    const before = predecessor(s, Operator.Address)
    const successor = slice(Operator.ConsensusKey, 12)
    if (Operator.Power === 0n && !isZero(successor)) {
      if (before) before.Successor = successor
      else if (seat && (now || barred(s, Operator.Address))) {
        seat.Successor = successor
        return
      }
    } else if (before) {
      before.Operator.Power = min(before.Operator.Power, Operator.Power)
      before.Granted = min(before.Granted, Operator.Power)
    }
  }
  if (Chain) r.Chains = sortBy([...r.Chains.filter((c) => c.Chain !== Chain), { Chain, In: Operator.Power > 0n }], (c) => c.Chain)
  else if (Operator.Power === 0n) {
    if (seat) seat.Granted = seat.Operator.Power = 0n
    else if (now) r.Seats.push({ Operator: { ...now, Power: 0n }, Node: '0x', Granted: 0n })
  } else if (Operator.Power > 65_535n || !/^[\w.-]+$/.test(hexToString(Operator.Name)) || Object.values(Operator).some(isZero)) return
  else if (seat) {
    const other = !now && (seat.Operator.Name !== Operator.Name || seat.Operator.ConsensusKey !== Operator.ConsensusKey)
    Object.assign(seat, { Operator, Node, Granted: other ? 0n : min(seat.Granted, Operator.Power) })
  } else r.Seats.push({ Operator, Node, Granted: barred(s, Operator.Address) ? 0n : min(Operator.Power, now?.Power ?? 0n) })
  sortBy(r.Seats, (each) => BigInt(each.Operator.Address))
}

function doubleVote(s: OperatorSet, Address: Hex, at: bigint, height: bigint): void {
  const bars = s.Bars ?? []
  if (bars.some((bar) => bar.Address === Address && at <= bar.Upto)) return
  s.Bars = [...bars.filter((bar) => bar.Address !== Address), { Address, Upto: height, Lifted: false }]
  const seat = seatOf(s, Address)
  for (const each of [seat, seat?.Successor && seatOf(s, seat.Successor)]) if (each) each.Granted = 0n
}

function search(most: bigint, test: (x: bigint) => boolean): bigint {
  let [low, high] = [0n, most]
  while (low < high) {
    const x = (low + high + 1n) / 2n
    if (test(x)) low = x
    else high = x - 1n
  }
  return low
}

/** The seats of version 3, with their targets in place of what is granted. */
function targets(s: OperatorSet): Seat[] {
  const founders = s.Operators.filter((o) => !seatOf(s, o.Address)).map((o): Seat => ({ Operator: o, Node: '0x', Granted: barred(s, o.Address) ? 0n : o.Power }))
  const bonded = s.Roster.Seats.map((seat) => (predecessor(s, seat.Operator.Address) ? { ...seat, Granted: 0n } : seat))
  const seats = sortBy([...bonded, ...founders], (seat) => BigInt(seat.Operator.Address))
  const power = (seat: Seat) => seated(s, seat.Operator.Address)?.Power ?? 0n
  const target = (seat: Seat, c: bigint, f: bigint) => (seat.Granted > power(seat) ? min(seat.Granted, max(power(seat), c)) : max(seat.Granted, min(power(seat), f)))
  const staying = seats.filter((seat) => seat.Granted > 0n)
  const safe = (c: bigint, f: bigint) => {
    const sum = total(staying.map((seat) => target(seat, c, f)))
    const strong = staying.filter((seat) => (staying.length < 4 ? 3n * target(seat, c, f) > 2n * sum : 3n * target(seat, c, f) >= sum))
    const gains = (one: Seat) => target(one, c, f) > power(one) || staying.some((other) => other !== one && target(other, c, f) < power(other))
    return staying.length === 1 || !strong.some(gains)
  }
  const P = 2n ** 60n - 1n
  const free = safe(65_535n, 0n)
  const c = free ? 65_535n : search(65_535n, (x) => safe(x, P))
  const f = free ? 0n : P - search(P, (x) => safe(c, P - x))
  return seats.map((seat) => ({ ...seat, Granted: seat.Granted && target(seat, c, f) }))
}

/** The operators after they have moved towards the seats by that much power. */
function moved(operators: Operator[], seats: Seat[], budget: bigint, relative = true): Operator[] {
  const moves = seats.map((seat) => {
    const distance = seat.Granted - powerIn(operators, seat.Operator.Address)
    const sign = distance < 0n ? -1n : 1n
    return { seat, sign, way: distance * sign, part: 0n, scale: relative ? max(1n, max(seat.Granted, seat.Granted - distance)) : 1n }
  })
  const ways = total(moves.map((move) => move.way))
  const m = min(ways, budget)
  if (ways) for (const move of moves) move.part = (move.way * m) / ways
  while (total(moves.map((move) => move.part)) < m) moves.reduce((a, b) => ((b.way - b.part) * a.scale > (a.way - a.part) * b.scale ? b : a)).part++
  const after = operators.map((o) => ({ ...o }))
  for (const { seat, sign, part } of moves) {
    const now = after.find((o) => o.Address === seat.Operator.Address)
    if (now) now.Power += sign * part
    else after.push({ ...seat.Operator, Power: part })
  }
  return byAddress(after.filter((o) => o.Power > 0n))
}

const powerOf = (list: Holding[]) => total(list.map((h) => h.Power))
const same = (a: Holding[], b: Holding[]) => isDeepStrictEqual(holdings(a), holdings(b))

function paced(s: OperatorSet, budget: bigint): Operator[] {
  const Day = s.Slot / 86_400n
  const Today = holdings(s.Operators)
  if (s.Pace?.Day !== Day) s.Pace = { Day, Today, Yesterday: s.Pace?.Day === Day - 1n ? s.Pace.Today : Today }
  const days = [s.Pace.Yesterday, s.Pace.Today]
  const seats = targets(s)
  const near = (now: Holding[]) =>
    days.every((then) => 3n * total(then.map((h) => min(h.Power * powerOf(now), powerIn(now, h.Address) * powerOf(then)))) > 2n * powerOf(now) * powerOf(then))
  const raised = (now: Holding[]) => now.some((o) => 3n * o.Power >= powerOf(now) && o.Power > powerIn(days[0]!, o.Address))
  const rests = (now: Operator[], left = 16): boolean => near(now) && (!left || !raised(now) || rests(moved(now, seats, 1n), left - 1))
  const test = (x: bigint) => rests(moved(s.Operators, seats, x))
  const choices = [
    moved(s.Operators, seats, test(budget) ? budget : search(budget, test)),
    moved(s.Operators, seats, days.every((then) => same(s.Operators, then)) ? 1n : 0n),
    moved(
      s.Operators,
      seats.filter((seat) => barred(s, seat.Operator.Address)),
      budget,
    ),
  ]
  return choices.find((after) => !same(after, s.Operators)) ?? s.Operators
}

function retire(seat: Seat): void {
  seat.Granted = seat.Operator.Power = 0n
  delete seat.Successor
}

function succeed(s: OperatorSet): void {
  for (const seat of s.Roster.Seats) {
    const old = seated(s, seat.Operator.Address)
    const next = seat.Successor && seatOf(s, seat.Successor)
    if (!old || !seat.Granted || !next?.Granted || (seat.Since && s.Slot < seat.Since + 86_400n)) continue
    const { Address, ConsensusKey, Name } = next.Operator
    if (s.Operators.some((o) => o.Address === Address || o.ConsensusKey === ConsensusKey || (o !== old && o.Name === Name))) continue
    s.Operators = byAddress([...s.Operators.filter((o) => o !== old), { ...next.Operator, Power: old.Power }])
    for (const day of ['Today', 'Yesterday'] as const) {
      const list = s.Pace![day]
      const Power = powerIn(list, old.Address) + powerIn(list, Address)
      s.Pace![day] = byAddress([...list.filter((h) => h.Address !== old.Address && h.Address !== Address), ...(Power ? [{ Address, Power }] : [])])
    }
    retire(seat)
    if (s.Slot) next.Since = s.Slot
    return
  }
}

/** The boundary of a set that has no approvals to enact, and is far from its limits, except for its last chain. */
function slotBoundary(s: OperatorSet): void {
  const r = s.Roster
  r.Seats = r.Seats.filter((seat) => seat.Operator.Power > 0n || seated(s, seat.Operator.Address))
  for (const seat of r.Seats) if (seat.Successor && !seated(s, seat.Operator.Address) && !barred(s, seat.Operator.Address)) retire(seat)
  assert(s.Operators.length > 1)
  const budget = powerOf(s.Operators) / 3n || 1n
  const after = s.Params.Version >= 3n ? paced(s, budget) : moved(s.Operators, r.Seats, budget, false)
  if (same(after, s.Operators)) succeed(s)
  else s.Operators = after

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
  if (given.votedTwice) doubleVote(s, given.votedTwice, BigInt(given.height!) - 1n, BigInt(given.height!))
  if (given.slot) s.Slot = max(s.Slot, BigInt(given.slot))
  slotBoundary(s)
  return { root: keccak(domain('set'), encode('Set', s)) }
}

export const standing: Derive = (encoding, given) => {
  const s = decode<{ Registry: Hex; Entries: bigint; Work: { Address: Hex; Since: bigint; Points: bigint }[] }>('Standing', encoding)
  const work = keccak(word(32n), word(BigInt(s.Work.length)), ...s.Work.flatMap((w) => [pad(w.Address), word(w.Since), word(w.Points)]))
  const hash = keccak(domain('standing'), pad(s.Registry), word(s.Entries), work)
  return { extension: given.time ? concat([slice(domain('stamp'), 0, 8), pad(given.time, { size: 5 }), slice(hash, 0, 19)]) : hash }
}
