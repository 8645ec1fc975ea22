// spec/sequence.md.
import { type Hex, size, slice, stringToHex, trim } from 'viem'
import { ascending, type Derive, domain, keccak, personal, signer, sum } from './notation.js'
import { decode, encode, isZero, must } from './schema.js'

type OnChain = { Chain: bigint }
type Account = { Address: Hex; StorageRoot: Hex; Slots: { Key: Hex; Value: Hex }[] }
type Condition = OnChain & Record<'NumberMin' | 'NumberMax' | 'TimeMin' | 'TimeMax', bigint> & { Accounts: Account[] }
type Log = { Item: bigint; Address: Hex; Topics: Hex[]; Data: Hex }
type Terms = { First: bigint; ReplacementID: Hex; Signature: Hex; Conditions: Condition[]; Rebate?: bigint; Follows?: Hex; Logs?: Log[]; Intent?: Intent }
type Call = { ChainID: bigint; To: Hex; Value: bigint; Data: Hex }
type Intent = Record<'User' | 'Payer' | 'Signature' | 'PayerSignature', Hex> & Record<'Gas' | 'Fee' | 'Nonce' | 'Deadline', bigint> & { Chains: bigint[]; Calls: Call[]; Version?: bigint }
type Item = OnChain & { Transaction: Hex; MayRevert?: boolean; Sync?: boolean }
export type Bundle = { Items: Item[]; Expiry: bigint; Terms?: Terms }
type Step = OnChain & { Bundle: Hex; Relay: boolean; Expiry: bigint; Transactions: Hex[]; MayRevert?: boolean; Terms?: Terms; Kind?: bigint; Sync?: boolean; Carrier?: boolean; Reason?: { Text: Hex; Data: Hex } }
type Run = [Step, ...Step[]]
type Opening = OnChain & { ParentHash: Hex; L1Origin: { Hash: Hex }; EIP1559Params: Hex; MinBaseFee: bigint[] }
type Ending = { Tag: Hex; Kind: bigint; Why: Hex }
type Seal = OnChain & { BlockHash: Hex; StateRoot?: Hex; WithdrawalsRoot?: Hex }
export type Subblock = { Index: bigint; Parent: Hex; Openings: Opening[]; Steps: Step[]; Results: OnChain[]; Seals: Seal[]; Version?: bigint; Endings?: Ending[] }

const bundleHash = (b: Bundle) => keccak(domain('bundle'), encode('Bundle', b))
export const subblockHash = (s: Subblock) => keccak(domain('subblock'), encode('Subblock', s))
export const cancelText = (hash: Hex) => `Cancel bundle ${hash}`
const chains = (list: OnChain[]) => list.map((element) => element.Chain)

export const bundle: Derive = (encoding) => {
  const b = decode<Bundle>('Bundle', encoding)
  const derived = { hash: bundleHash(b), cancelText: stringToHex(cancelText(bundleHash(b))) }
  if (!b.Terms || b.Terms.Signature === '0x') return derived
  const unsigned = bundleHash({ ...b, Terms: { ...b.Terms, Signature: '0x' } })
  return { ...derived, owner: signer('wallet', personal(`Replacement ${b.Terms.ReplacementID} is bundle ${unsigned}`), b.Terms.Signature) }
}

export const submission: Derive = (encoding) => {
  const hash = bundleHash(decode<Bundle>('Bundle', slice(encoding, 8)))
  return { height: trim(slice(encoding, 0, 8)), hash, tag: slice(keccak(domain('ending'), hash), 0, 16) }
}

function cost(terms: Terms | undefined): number {
  const bounds = (c: Condition) => [c.NumberMin, c.NumberMax, c.TimeMin, c.TimeMax].filter(Boolean).length
  return sum((terms?.Conditions ?? []).map((c) => 1 + bounds(c) + sum(c.Accounts.map((a) => 1 + a.Slots.length))))
}

function runs(steps: Step[]): Run[] {
  const out: Run[] = []
  for (const [i, step] of steps.entries())
    if (step.Bundle === steps[i - 1]?.Bundle) out.at(-1)!.push(step)
    else out.push([step])
  return out.filter(([first]) => !isZero(first.Bundle))
}

function led([first, next]: Run): boolean {
  return !!next && !first.Relay && first.Transactions.length === 1 && keccak(...first.Transactions) === first.Terms?.Follows
}

function reconstruct(run: Run): Bundle {
  const Items = run.slice(led(run) ? 1 : 0).flatMap(({ Chain, Relay, MayRevert, Sync, Carrier, Transactions }, i, own): Item[] => {
    if (!Relay) return Transactions.map((Transaction) => ({ Chain, Transaction, MayRevert, Sync }))
    return Carrier || (own[i - 1]?.Relay && !own[i - 1]?.Carrier && own[i - 1]?.Chain === Chain) ? [] : [{ Chain, Transaction: '0x' }]
  })
  return { Items, Expiry: run[0].Expiry, Terms: run[0].Terms }
}

// spec/sync-calls.md.
function carries(run: Run, Intent: Intent): void {
  const { Chains, Calls, Gas } = Intent
  must('I', !Intent.Version || Intent.Version === 2n)
  must('I', Chains.length >= 1 && Chains.length <= 4 && new Set(Chains).size === Chains.length)
  must('I', Calls.length >= 1 && Calls.length <= 16 && Calls.every((call) => Chains.includes(call.ChainID)))
  must('I', Gas >= 50_000n && Gas <= 4_500_000n && (Intent.Payer !== Intent.User || Intent.PayerSignature === '0x'))
  must('I', sum([Intent.Signature, Intent.PayerSignature, ...Calls.map((call) => call.Data)].map(size)) <= 32 * 1024)
  must('S13', run.length === Chains.length && run.every((step) => step.Transactions.length === 1))
  const own = { Items: Chains.map((Chain) => ({ Chain, Transaction: '0x' })), Expiry: Intent.Deadline, Terms: { Conditions: [], Intent } }
  must('S13', encode('Bundle', reconstruct(run)) === encode('Bundle', own))
}

function brackets(run: Run): void {
  for (const [i, { Sync, Carrier, Relay, Transactions, Terms }] of run.entries()) {
    if (!Sync && !Carrier) continue
    must('S14', (Relay ? !Sync : !Carrier) && Transactions.length === 1)
    must('S14', !run[0].Terms?.Intent && !Terms?.Rebate && !(i === 0 && led(run)))
  }
  const shape = run.map((step) => (step.Carrier ? 'C' : step.Sync ? 'S' : '-')).join('')
  const rest = shape.replace(/CSCC(?:C(?!SCC))*/g, (bracket, at: number) => {
    const [open, user, ...others] = chains(run.slice(at, at + bracket.length))
    must('S14', open === user && open === others[0] && new Set(others).size === others.length)
    must('S16', !run[at + 1]!.Reason)
    return ''
  })
  must('S14', !rest.includes('C'))
}

export function wellFormed(s: Subblock): void {
  const open = chains(s.Results)
  must('S1', (s.Index === 0n) === s.Openings.length > 0)
  must('S2', ascending(open) && [s.Openings, s.Seals].every((list) => list.length === 0 || chains(list).join() === open.join()))
  must('S3', s.Openings.every((o) => [0, 8].includes(size(o.EIP1559Params)) && o.MinBaseFee.length <= 1))
  for (const step of s.Steps) {
    must('S4', step.Transactions.length > 0 && open.includes(step.Chain))
    must('S5', !isZero(step.Bundle) || [step.Relay, step.Expiry, step.MayRevert, step.Terms, step.Sync, step.Carrier, step.Reason].every(isZero))
    must('S11', !step.Kind || step.Kind === (isZero(step.Bundle) ? 1n : 2n))
  }
  for (const run of runs(s.Steps)) {
    const [{ Expiry, Terms, MayRevert, Chain }, next] = run
    must('S6', run.every((step, i) => step.Expiry === Expiry && (i === 0 || !step.Terms) && !(step.Relay && step.MayRevert)))
    must('S7', !Terms || (cost(Terms) <= 1000 && !(Terms.Rebate && Terms.Follows) && ascending(chains(Terms.Conditions))))
    const logs = Terms?.Logs ?? []
    must('S7', logs.length <= 128 && logs.every((l, i) => l.Item >= (logs[i - 1]?.Item ?? 0n)))
    must('S7', logs.every((l) => l.Topics.length <= 4 && l.Topics.every((topic) => [0, 32].includes(size(topic)))))
    must('S10', (logs.length === 0 && !Terms?.Intent) || s.Version)
    must('S10', (s.Version ?? 1n) >= 3n || !(Terms?.Intent?.Version || run.some((step) => step.Sync || step.Carrier)))
    brackets(run)
    for (const { Reason, Sync } of run) must('S16', !Reason || (s.Version === 4n && Sync && size(Reason.Text) + size(Reason.Data) <= 256))
    if (Terms?.Intent) carries(run, Terms.Intent)
    must('S9', !led(run) || (MayRevert && Chain === next?.Chain))
  }
  must('S8', sum(s.Steps.map((step) => cost(step.Terms))) <= 4000)
  must('S10', !s.Version || (s.Version >= 2n && s.Version <= 4n))
  for (const seal of s.Seals) must('S15', [seal.StateRoot, seal.WithdrawalsRoot].every(isZero) || ((s.Version ?? 1n) >= 3n && !isZero(seal.BlockHash)))
  const endings = s.Endings ?? []
  must('S12', endings.length === 0 || s.Version)
  must('S12', endings.length <= 1024 && ascending(endings.map((e) => BigInt(e.Tag))) && sum(endings.map((e) => size(e.Why))) <= 65536)
  must('S12', endings.every((e) => e.Kind >= 1n && e.Kind <= 3n))
}

export const subblock: Derive = (encoding) => {
  const s = decode<Subblock>('Subblock', encoding)
  wellFormed(s)
  return { hash: subblockHash(s), ...Object.fromEntries(runs(s.Steps).map((run, i) => [`run ${i}`, bundleHash(reconstruct(run))])) }
}
