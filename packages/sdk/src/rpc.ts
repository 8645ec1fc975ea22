// The sharedseq namespace on the wire, and back. Quantities are 0x-prefixed hex.
import {
  type Address,
  type Client,
  formatLog,
  type Hash,
  type Hex,
  isAddress,
  isHex,
  keccak256,
  numberToHex,
  type RpcLog,
  size,
} from 'viem'
import { BundleFormError, toSharedSequencerError } from './errors.js'
import { checkCallOptions, checkOptions, onlyKnown, wholeNumber } from './input.js'
import { operationLogs, requiredLogs } from './logs.js'
import type { Certified } from './proofs.js'
import type {
  AgreementStatus,
  AuctionBid,
  Budget,
  Bundle,
  BundleConditions,
  BundleFailure,
  BundleItem,
  BundleState,
  BundleStatus,
  CallFrame,
  EncryptedStatus,
  EncryptionKey,
  ExecutedItem,
  Intent,
  MessageIdentifier,
  Operators,
  OperatorSetChange,
  Quorum,
  SharedSequencerStatus,
  SimulatedItem,
  RequiredLog,
  Simulation,
  StoredBundle,
  Subblock,
  Turn,
} from './types.js'

export type RpcConditions = {
  chainId: Hex
  blockNumberMin?: Hex
  blockNumberMax?: Hex
  timestampMin?: Hex
  timestampMax?: Hex
  knownAccounts?: Record<Address, Hash | Record<Hash, Hash>>
}
export type RpcBundleItem = { chainId: Hex; tx?: Hex; relay?: boolean; mayRevert?: boolean; sync?: boolean; logs?: readonly RequiredLog[] }
export type RpcBundle = {
  items: RpcBundleItem[]
  firstSlot?: Hex
  expirySlot?: Hex
  maxSlots?: Hex
  replacementId?: Hash
  replacementSignature?: Hex
  conditions?: RpcConditions[]
  rebate?: Hex
  follows?: Hash
}
/** As upstream spells it. */
export type RpcIdentifier = { origin: Address; blockNumber: Hex; logIndex: Hex; timestamp: Hex; chainID: Hex }
export type RpcFrame = Omit<CallFrame, 'chainId' | 'value' | 'gas' | 'gasUsed' | 'output' | 'calls' | 'truncated' | 'omitted'> & {
  chainId?: Hex
  value?: Hex
  gas: Hex
  gasUsed: Hex
  output?: Hex
  calls?: RpcFrame[]
  truncated?: boolean
  omitted?: Hex
}
export type RpcItem = {
  item: Hex
  chainId: Hex
  txHash: Hash
  blockNumber: Hex
  status: Hex
  gasUsed: Hex
  logs?: RpcLog[]
  returnData?: Hex
  revertReason?: string
  position?: Hex
  trace?: RpcFrame
  messages?: {
    identifier: RpcIdentifier
    payloadHash: Hash
    payload: Hex
    checksum: Hash
    accessList: Hash[]
    destination?: Hex
  }[]
}
export type RpcFailure = { item?: Hex; chainId?: Hex; txHash?: Hash; reason: string; returnData?: Hex; items?: RpcItem[] }
export type RpcBundleStatus = {
  bundleHash: Hash
  state: BundleState
  expirySlot: Hex
  attempts: Hex
  undone: Hex
  slot?: Hex
  items?: RpcItem[]
  latest?: boolean
  final?: boolean
  failure?: RpcFailure
  replacedBy?: Hash
  marked?: Hex[]
  encrypted?: RpcEncrypted
}
export type RpcPosition = { slot: Hex; index: Hex }
export type RpcEncrypted = { epoch: Hex; listed?: RpcPosition; shared?: RpcPosition; opened?: RpcPosition; overtaken: boolean }
export type RpcEncryptionKey = {
  set: Hash
  epoch: Hex
  publicKey: Hex
  threshold: Hex
  parts: Hex
  holders: { address: Address; parts: Hex }[]
  solo: boolean
  graceSeconds: Hex
  slot: Hex
  slotSeconds: Hex
  protocol?: Hex
  minTips?: Record<string, Hex>
}
export type RpcAuctionBid = { counts: Hex; sum: Hex; payments: { chainId: Hex; paid: Hex }[]; warning?: string }
export type RpcUsage = { used: Hex; limit: Hex }
export type RpcBudget = {
  calls: RpcUsage
  chains: RpcUsage
  bytes: RpcUsage
  homeBytes?: RpcUsage
  gas: ({ chainId: Hex } & RpcUsage)[]
  search?: RpcUsage
  exceeded?: Budget['exceeded']
}
export type RpcSimulation = {
  success: boolean
  slot: Hex
  items: RpcItem[]
  failure?: RpcFailure
  warnings?: string[]
  auction?: RpcAuctionBid
  budgets?: (RpcBudget & { item: Hex })[]
}
export type RpcStoredBundle = {
  bundleHash: Hash
  items: RpcBundleItem[]
  firstSlot?: Hex
  expirySlot: Hex
  replacementId?: Hash
  replacementSignature?: Hex
  conditions?: RpcConditions[]
  rebate?: Hex
  follows?: Hash
  intent?: RpcIntent
  bid: Hex
}
export type RpcIntent = {
  user: Address
  chains: Hex[]
  calls: { chainId: Hex; to: Address; value: Hex; data: Hex }[]
  gas: Hex
  fee: Hex
  payer: Address
  nonce: Hex
  deadline: Hex
  signature?: Hex
  payerSignature?: Hex
  version?: Hex
}
export type RpcIntentSimulation = {
  success: boolean
  slot: Hex
  chains: Hex[]
  results?: Hex[]
  gas?: Hex
  fee?: Hex
  carriers?: { chainId: Hex; gasUsed: Hex; logs: RpcLog[] | null }[]
  failure?: RpcFailure
  trace?: RpcFrame[]
  budget?: RpcBudget
  warnings?: string[]
}
export type RpcTurn = { height: Hex; leader: Address; expected?: Hex }
export type RpcChange = {
  kind: OperatorSetChange['kind']
  name?: string
  address?: Address
  consensusKey?: string
  power?: Hex
  chainId?: Hex
  nonce: Hex
  expirySlot: Hex
}
export type RpcQuorum = {
  lost: boolean
  voting: Hex
  power: Hex
  missing: { name: string; address: Address; power: Hex; since?: Hex; connected: boolean }[]
  round: Hex
  agreedAt?: Hex
}
export type RpcOperators = {
  set: Hash
  height: Hex
  counted: Hex
  operators: {
    name: string
    address: Address
    consensusKey: string
    power: Hex
    missed: Hex
    shortened: boolean
    led: Hex
    passed: Hex
    voted: Hex
    lastVoted: Hex
    votes?: boolean
  }[]
  totalPower: Hex
  chains: Hex[]
  pending: { id: Hash; change: RpcChange; proposer: Address; approvals: Address[]; power: Hex; needed: Hex }[]
  quorum?: RpcQuorum
}
export type RpcStatus = {
  slot: Hex
  leader: boolean
  pendingBundles: Hex
  slotSeconds?: Hex
  ordering?: { order: 'priority' | 'fcfs'; bundleOrder: 'arrival' | 'auction'; bundleShare: Hex; agreed: boolean }
  dependencySets?: { chains: Hex[]; lagoonTime?: Hex }[]
  bundles: { pending: Hex; pendingBytes: Hex; executed: Hex; undone: Hex; ended: Hex }
  chains: {
    chainId: Hex
    ready: boolean
    reason?: string
    head: { hash: Hash; number: Hex; timestamp: Hex }
    lastSlot: Hex
    warnings?: string[]
    notes?: string[]
  }[]
  troubles?: { kind: 'disk' | 'l1' | 'second_client' | 'behind' | 'upgrade' | 'external' | 'registry' | 'signing' | 'signer' | 'endpoint' | 'beacon' | 'derivation' | 'relay' | 'relayer' | 'origins' | 'clock' | 'slow_chain' | 'chain_ahead' | 'gateway' | 'certificate' | 'verifier' | 'hand_over'; what: string; reason: string; since: Hex; times: Hex }[]
  agreement?: {
    nodeId: string
    operator: Address
    power: Hex
    height: Hex
    durable: Hex
    running: boolean
    syncing: boolean
    peers: Hex
    connected: string[] | null
    lastLeader: Address
    lastRound: Hex
    removed?: boolean
    quorum?: RpcQuorum
  }
  failsafe?: boolean
}
export type RpcSubblock = {
  height: Hex
  slot: Hex
  index: Hex
  last: boolean
  leader: Address
  chains: { chainId: Hex; blockNumber: Hex; transactions: Hash[] | null; gasUsed: Hex; blockHash?: Hash }[] | null
}

/** The methods of the namespace, for viem's `rpcSchema`. */
export type SharedSequencerRpcSchema = [
  { Method: 'sharedseq_sendBundle'; Parameters: [RpcBundle]; ReturnType: { bundleHash: Hash; expirySlot: Hex; auction?: RpcAuctionBid } },
  { Method: 'sharedseq_simulateBundle'; Parameters: [RpcBundle] | [RpcBundle, { trace: boolean }]; ReturnType: RpcSimulation },
  {
    Method: 'sharedseq_cancelBundle'
    Parameters: [{ bundleHash: Hash; signature: Hex }]
    ReturnType: RpcBundleStatus
  },
  { Method: 'sharedseq_getBundle'; Parameters: [Hash]; ReturnType: RpcStoredBundle },
  { Method: 'sharedseq_sendIntent'; Parameters: [Partial<RpcIntent>]; ReturnType: { bundleHash: Hash; expirySlot: Hex } },
  {
    Method: 'sharedseq_simulateIntent'
    Parameters: [Partial<RpcIntent>] | [Partial<RpcIntent>, { trace: boolean }]
    ReturnType: RpcIntentSimulation
  },
  { Method: 'sharedseq_call'; Parameters: [{ chainId: Hex; from?: Address; to: Address; data: Hex; version?: Hex }]; ReturnType: Hex },
  // At the addresses of a wallet's session only.
  { Method: 'session_open'; Parameters: []; ReturnType: null },
  { Method: 'session_relay'; Parameters: []; ReturnType: null },
  { Method: 'session_items'; Parameters: []; ReturnType: RpcBundleItem[] },
  { Method: 'sharedseq_bundleStatus'; Parameters: [Hash]; ReturnType: RpcBundleStatus },
  { Method: 'sharedseq_leaderSchedule'; Parameters: [Hex]; ReturnType: RpcTurn[] },
  { Method: 'sharedseq_suggestTips'; Parameters: []; ReturnType: { chainId: Hex; minimum: Hex; suggested: Hex }[] },
  { Method: 'sharedseq_operators'; Parameters: []; ReturnType: RpcOperators },
  { Method: 'sharedseq_certificate'; Parameters: [Record<string, Hex | undefined>]; ReturnType: Certified },
  { Method: 'sharedseq_status'; Parameters: []; ReturnType: RpcStatus },
  { Method: 'sharedseq_protocol'; Parameters: []; ReturnType: { version: Hex } },
  { Method: 'sharedseq_encryptionKey'; Parameters: []; ReturnType: RpcEncryptionKey },
  { Method: 'sharedseq_sendEncryptedBundle'; Parameters: [Hex]; ReturnType: { bundleHash: Hash; expirySlot: Hex } },
]

type Method = SharedSequencerRpcSchema[number]['Method']
type Entry<method extends Method> = Extract<SharedSequencerRpcSchema[number], { Method: method }>

/** Calls a method; what it fails with has the class of its code. Options override the transport's. */
export async function request<method extends Method>(
  client: Client,
  method: method,
  params: Entry<method>['Parameters'],
  options?: { retryCount?: number },
): Promise<Entry<method>['ReturnType']> {
  try {
    return (await client.request({ method, params } as never, options)) as Entry<method>['ReturnType']
  } catch (error) {
    throw toSharedSequencerError(error, method)
  }
}

/** Leaves out what is undefined: nodes refuse fields they do not know. */
function given<T extends object>(fields: { [k in keyof T]: T[k] | undefined }): T {
  return Object.fromEntries(Object.entries(fields).filter(([, v]) => v !== undefined)) as T
}

/** Also takes what a caller without types passes. */
export function quantity(value: unknown, what: string): Hex {
  const whole = wholeNumber(value)
  if (whole === undefined) throw new BundleFormError(`${what} is ${value}: expected a whole number, 0 or more.`)
  return numberToHex(whole)
}

function optional(value: number | bigint | undefined, what: string): Hex | undefined {
  return value === undefined ? undefined : quantity(value, what)
}

const bundleOptions = [
  'items',
  'firstSlot',
  'expirySlot',
  'maxSlots',
  'replacementId',
  'replacementSignature',
  'conditions',
  'rebate',
  'follows',
]
const itemOptions = ['chainId', 'transaction', 'relay', 'mayRevert', 'sync', 'logs']
const conditionOptions = [
  'chainId',
  'blockNumberMin',
  'blockNumberMax',
  'timestampMin',
  'timestampMax',
  'knownAccounts',
]

export function toRpcBundle(bundle: Bundle): RpcBundle {
  const { items, firstSlot, expirySlot, maxSlots, replacementId, replacementSignature, conditions, follows } = bundle
  checkOptions('The bundle', bundle, bundleOptions)
  if (items.length === 0) throw new BundleFormError('The bundle has no items: expected at least one transaction.')
  if (expirySlot !== undefined && maxSlots !== undefined)
    throw new BundleFormError('The bundle has both expirySlot and maxSlots: expected at most one of them.')
  const plain = items.map(toRpcItem)
  return given<RpcBundle>({
    items: requiredLogs(items).map((logs, i) => (logs.length > 0 ? { ...plain[i]!, logs } : plain[i]!)),
    firstSlot: optional(firstSlot, 'firstSlot'),
    expirySlot: optional(expirySlot, 'expirySlot'),
    maxSlots: optional(maxSlots, 'maxSlots'),
    replacementId,
    replacementSignature,
    conditions: conditions?.map(toRpcConditions),
    rebate: toRpcRebate(bundle),
    follows,
  })
}

const maxRebate = 2n ** 64n - 1n

function toRpcRebate({ rebate, items, replacementId, replacementSignature }: Bundle): Hex | undefined {
  const wei = optional(rebate, 'rebate')
  if (wei === undefined || BigInt(wei) === 0n) return undefined // operators without refunds refuse the field
  if (BigInt(wei) > maxRebate) throw new BundleFormError(`rebate is ${rebate} wei: expected at most ${maxRebate}.`)
  if (!items.slice(1).some((item) => !item.relay))
    throw new BundleFormError(
      'A bundle with a rebate has one transaction: expected another after it, whose priority fee pays for the rebate.',
    )
  if (replacementId === undefined || replacementSignature === undefined)
    throw new BundleFormError(
      'A rebate needs a replacementId with the signature of who pays for it: signBundle makes both, and signReplacement signs.',
    )
  return wei
}

function toRpcItem(item: BundleItem, i: number): RpcBundleItem {
  const chainId = quantity(item.chainId, `The chain ID of item ${i}`)
  checkOptions(`Item ${i}`, item, itemOptions)
  if (item.relay) {
    if (item.transaction !== undefined)
      throw new BundleFormError(`Item ${i} has both a transaction and relay: expected one of them.`)
    if (item.sync) throw new BundleFormError(`Item ${i} has both sync and relay: only a transaction can call other chains.`)
    checkOptions(`The relay step ${i}`, { mayRevert: item.mayRevert || undefined }, ['chainId', 'relay'])
    return { chainId, relay: true }
  }
  if (!isHex(item.transaction) || item.transaction.length <= 2)
    throw new BundleFormError(`Item ${i} has no transaction: expected a signed one as hex, or relay.`)
  return { chainId, tx: item.transaction, ...(item.mayRevert && { mayRevert: true }), ...(item.sync && { sync: true }) }
}

function toRpcConditions(c: BundleConditions, i: number): RpcConditions {
  onlyKnown(`Condition ${i}`, c, conditionOptions)
  for (const [address, known] of Object.entries(c.knownAccounts ?? {})) checkKnownAccount(address, known)
  return given<RpcConditions>({
    chainId: quantity(c.chainId, 'The chain ID of a condition'),
    blockNumberMin: optional(c.blockNumberMin, 'blockNumberMin'),
    blockNumberMax: optional(c.blockNumberMax, 'blockNumberMax'),
    timestampMin: optional(c.timestampMin, 'timestampMin'),
    timestampMax: optional(c.timestampMax, 'timestampMax'),
    knownAccounts: c.knownAccounts,
  })
}

/** What would be left out on the way is refused here; the rest is the node's to check. */
function checkKnownAccount(address: string, known: unknown) {
  if (!isAddress(address))
    throw new BundleFormError(`${address} of knownAccounts is no address, or has a wrong checksum.`)
  const isValue = (v: unknown) => isHex(v) && size(v) === 32
  const values = known instanceof Object ? Object.entries(known).flat() : [known]
  if (!values.every(isValue))
    throw new BundleFormError(`${address} of knownAccounts: expected its storage root, or values by slot, of 32 bytes.`)
}

export function toRpcIntent(intent: Pick<Intent, 'user' | 'calls'> & Partial<Intent>): Partial<RpcIntent> {
  for (const [i, call] of intent.calls.entries()) checkCallOptions(`Call ${i}`, call, ['chainId', 'to', 'value', 'data'])
  const wire = {
    user: intent.user,
    chains: intent.chains?.map((id) => quantity(id, 'A chain ID of the intent')),
    calls: intent.calls.map(({ chainId, to, value, data }, i) => ({
      chainId: quantity(chainId, `The chain ID of call ${i}`),
      to,
      value: quantity(value, `The value of call ${i}`),
      data,
    })),
    gas: optional(intent.gas, 'gas'),
    fee: optional(intent.fee, 'fee'),
    payer: intent.payer,
    nonce: optional(intent.nonce, 'nonce'),
    deadline: optional(intent.deadline, 'deadline'),
    signature: intent.signature,
    payerSignature: intent.payerSignature,
    version: intent.version === 1 ? undefined : optional(intent.version, 'version'),
  }
  checkCallOptions('The intent', intent, Object.keys(wire))
  return given<Partial<RpcIntent>>(wire)
}

function fromRpcIntent({ version, ...i }: RpcIntent): Intent {
  return {
    ...i,
    version: Number(version ?? 1) as Intent['version'],
    chains: i.chains.map(Number),
    calls: i.calls.map((call) => ({ ...call, chainId: Number(call.chainId), value: BigInt(call.value) })),
    gas: BigInt(i.gas),
    fee: BigInt(i.fee),
    nonce: BigInt(i.nonce),
    deadline: BigInt(i.deadline),
  }
}

const number = (v: Hex | undefined) => (v === undefined ? undefined : Number(v))
const bigint = (v: Hex | undefined) => (v === undefined ? undefined : BigInt(v))

function fromRpcItem(i: RpcItem): ExecutedItem {
  return {
    item: Number(i.item),
    chainId: Number(i.chainId),
    transactionHash: i.txHash,
    blockNumber: BigInt(i.blockNumber),
    status: BigInt(i.status) === 1n ? 'success' : 'reverted',
    gasUsed: BigInt(i.gasUsed),
    revertReason: i.revertReason,
  }
}

export function fromRpcFailure(f: RpcFailure | undefined): BundleFailure | undefined {
  if (!f) return undefined
  return {
    item: number(f.item),
    chainId: number(f.chainId),
    transactionHash: f.txHash,
    reason: f.reason,
    returnData: f.returnData,
    ...(f.items && { items: f.items.map(fromRpcItem) }),
  }
}

function fromRpcIdentifier(id: RpcIdentifier): MessageIdentifier {
  const chainId = BigInt(id.chainID)
  return {
    origin: id.origin,
    blockNumber: BigInt(id.blockNumber),
    logIndex: Number(id.logIndex),
    timestamp: BigInt(id.timestamp),
    chainId: chainId <= Number.MAX_SAFE_INTEGER ? Number(chainId) : chainId,
  }
}

export function fromRpcFrame({ chainId, ...f }: RpcFrame): CallFrame {
  return {
    ...f,
    ...(chainId && { chainId: Number(chainId) }),
    value: BigInt(f.value ?? 0),
    gas: BigInt(f.gas),
    gasUsed: BigInt(f.gasUsed),
    output: f.output ?? '0x',
    calls: (f.calls ?? []).map(fromRpcFrame),
    truncated: f.truncated ?? false,
    omitted: Number(f.omitted ?? 0),
  }
}

export function fromRpcBudget(b: RpcBudget): Budget {
  const count = ({ used, limit }: RpcUsage) => ({ used: Number(used), limit: Number(limit) })
  const gas = ({ used, limit }: RpcUsage) => ({ used: BigInt(used), limit: BigInt(limit) })
  return {
    calls: count(b.calls),
    chains: count(b.chains),
    bytes: count(b.bytes),
    ...(b.homeBytes && { homeBytes: count(b.homeBytes) }),
    gas: b.gas.map((on) => ({ chainId: Number(on.chainId), ...gas(on) })),
    ...(b.search && { search: gas(b.search) }),
    ...(b.exceeded && { exceeded: b.exceeded }),
  }
}

function fromRpcSimulatedItem(i: RpcItem): SimulatedItem {
  return {
    ...fromRpcItem(i),
    logs: (i.logs ?? []).map((l) => formatLog(l)),
    returnData: i.returnData ?? '0x',
    position: Number(i.position ?? 0),
    ...(i.trace && { trace: fromRpcFrame(i.trace) }),
    messages: (i.messages ?? []).map((m) => ({
      destination: number(m.destination),
      identifier: fromRpcIdentifier(m.identifier),
      payload: m.payload,
      payloadHash: m.payloadHash,
    })),
  }
}

export function fromRpcAuctionBid({ counts, sum, payments, warning }: RpcAuctionBid): AuctionBid {
  return {
    counts: BigInt(counts),
    sum: BigInt(sum),
    payments: payments.map(({ chainId, paid }) => ({ chainId: Number(chainId), paid: BigInt(paid) })),
    ...(warning && { warning }),
  }
}

export function fromRpcSimulation(s: RpcSimulation, { items }: RpcBundle): Simulation {
  const own = items.map(({ sync, tx }) => (sync && tx ? keccak256(tx) : undefined))
  const isCarrier = ({ item, txHash }: RpcItem) => (own[Number(item)] ?? txHash) !== txHash
  return {
    success: s.success,
    slot: BigInt(s.slot),
    items: s.items.map((item) => ({ ...fromRpcSimulatedItem(item), ...(isCarrier(item) && { carrier: true }) })),
    ...(s.auction && { auction: fromRpcAuctionBid(s.auction) }),
    ...(s.warnings && { warnings: s.warnings }),
    ...(s.budgets && { budgets: s.budgets.map((b) => ({ item: Number(b.item), ...fromRpcBudget(b) })) }),
    failure: fromRpcFailure(s.failure),
  }
}

export function fromRpcBundleStatus(s: RpcBundleStatus): BundleStatus {
  return {
    bundleHash: s.bundleHash,
    state: s.state,
    expirySlot: BigInt(s.expirySlot),
    attempts: Number(s.attempts),
    undone: Number(s.undone),
    slot: bigint(s.slot),
    items: (s.items ?? []).map(fromRpcItem),
    latest: s.latest,
    final: s.final,
    failure: fromRpcFailure(s.failure),
    replacedBy: s.replacedBy,
    ...(s.marked && { marked: s.marked.map(Number) }),
    ...(s.encrypted && { encrypted: fromRpcEncrypted(s.encrypted) }),
  }
}

function fromRpcEncrypted(e: RpcEncrypted): EncryptedStatus {
  const at = (p: RpcPosition | undefined) => p && { slot: BigInt(p.slot), index: Number(p.index) }
  return { epoch: BigInt(e.epoch), listed: at(e.listed), shared: at(e.shared), opened: at(e.opened), overtaken: e.overtaken }
}

export function fromRpcEncryptionKey(k: RpcEncryptionKey): EncryptionKey {
  return {
    set: k.set,
    epoch: BigInt(k.epoch),
    publicKey: k.publicKey,
    threshold: Number(k.threshold),
    parts: Number(k.parts),
    holders: k.holders.map((h) => ({ address: h.address, parts: Number(h.parts) })),
    solo: k.solo,
    graceSeconds: Number(k.graceSeconds),
    slot: BigInt(k.slot),
    slotSeconds: Number(k.slotSeconds),
    ...(k.protocol && { protocol: Number(k.protocol) }),
    ...(k.minTips && { minTips: Object.fromEntries(Object.entries(k.minTips).map(([chain, wei]) => [chain, BigInt(wei)])) }),
  }
}

export function fromRpcStoredBundle(b: RpcStoredBundle): StoredBundle {
  return {
    bundleHash: b.bundleHash,
    ...fromRpcBundle(b),
    expirySlot: BigInt(b.expirySlot),
    bid: BigInt(b.bid),
    ...(b.intent && { intent: fromRpcIntent(b.intent) }),
  }
}

export function fromRpcBundle(b: RpcBundle): Omit<StoredBundle, 'bundleHash' | 'expirySlot' | 'bid'> {
  return {
    items: b.items.map(fromRpcBundleItem),
    firstSlot: bigint(b.firstSlot),
    replacementId: b.replacementId,
    replacementSignature: b.replacementSignature,
    conditions: b.conditions?.map((c) => ({
      chainId: Number(c.chainId),
      blockNumberMin: bigint(c.blockNumberMin),
      blockNumberMax: bigint(c.blockNumberMax),
      timestampMin: bigint(c.timestampMin),
      timestampMax: bigint(c.timestampMax),
      knownAccounts: c.knownAccounts,
    })),
    rebate: bigint(b.rebate),
    follows: b.follows,
  }
}

function fromRpcBundleItem({ chainId, tx, relay, mayRevert = false, sync, logs }: RpcBundleItem): BundleItem {
  if (relay || tx === undefined) return { chainId: Number(chainId), relay: true }
  const item = { chainId: Number(chainId), transaction: tx, mayRevert, ...(sync && { sync }) }
  // User operations without logs must not get the default ones, which would make another bundle.
  return logs || operationLogs(tx).length > 0 ? { ...item, logs: logs ?? [] } : item
}

export function fromRpcTurn(t: RpcTurn): Turn {
  return { height: BigInt(t.height), leader: t.leader, expected: number(t.expected) }
}

export function fromRpcOperators(o: RpcOperators): Operators {
  return {
    set: o.set,
    height: BigInt(o.height),
    counted: BigInt(o.counted),
    operators: o.operators.map((p) => ({
      ...p,
      power: BigInt(p.power),
      missed: Number(p.missed),
      led: BigInt(p.led),
      passed: BigInt(p.passed),
      voted: BigInt(p.voted),
      lastVoted: BigInt(p.lastVoted),
    })),
    totalPower: BigInt(o.totalPower),
    chains: o.chains.map(Number),
    pending: o.pending.map((p) => ({
      ...p,
      change: {
        ...p.change,
        power: bigint(p.change.power),
        chainId: number(p.change.chainId),
        nonce: BigInt(p.change.nonce),
        expirySlot: BigInt(p.change.expirySlot),
      },
      power: BigInt(p.power),
      needed: BigInt(p.needed),
    })),
    ...(o.quorum && { quorum: fromRpcQuorum(o.quorum) }),
  }
}

function fromRpcQuorum(q: RpcQuorum): Quorum {
  return {
    lost: q.lost,
    voting: BigInt(q.voting),
    power: BigInt(q.power),
    missing: q.missing.map((m) => ({ ...m, power: BigInt(m.power), since: number(m.since) })),
    round: Number(q.round),
    agreedAt: number(q.agreedAt),
  }
}

function fromRpcAgreement({ quorum, ...a }: NonNullable<RpcStatus['agreement']>): AgreementStatus {
  return {
    ...a,
    power: BigInt(a.power),
    height: BigInt(a.height),
    durable: BigInt(a.durable),
    peers: Number(a.peers),
    connected: a.connected ?? [],
    lastRound: Number(a.lastRound),
    ...(quorum && { quorum: fromRpcQuorum(quorum) }),
  }
}

export function fromRpcStatus(s: RpcStatus): SharedSequencerStatus {
  return {
    slot: BigInt(s.slot),
    leader: s.leader,
    pendingBundles: Number(s.pendingBundles),
    ...(s.slotSeconds && { slotSeconds: Number(s.slotSeconds) }),
    ...(s.ordering && { ordering: { ...s.ordering, bundleShare: Number(s.ordering.bundleShare) } }),
    ...(s.dependencySets && {
      dependencySets: s.dependencySets.map((set) => ({
        chains: set.chains.map(Number),
        ...(set.lagoonTime && { lagoonTime: BigInt(set.lagoonTime) }),
      })),
    }),
    bundles: {
      pending: Number(s.bundles.pending),
      pendingBytes: Number(s.bundles.pendingBytes),
      executed: Number(s.bundles.executed),
      undone: Number(s.bundles.undone),
      ended: Number(s.bundles.ended),
    },
    chains: s.chains.map((c) => ({
      chainId: Number(c.chainId),
      ready: c.ready,
      reason: c.reason,
      head: { hash: c.head.hash, number: BigInt(c.head.number), timestamp: BigInt(c.head.timestamp) },
      lastSlot: BigInt(c.lastSlot),
      ...(c.warnings && { warnings: c.warnings }),
      ...(c.notes && { notes: c.notes }),
    })),
    troubles: (s.troubles ?? []).map((t) => ({ ...t, since: BigInt(t.since), times: Number(t.times) })),
    ...(s.failsafe !== undefined && { failsafe: s.failsafe }),
    agreement: s.agreement && fromRpcAgreement(s.agreement),
  }
}

export function fromRpcSubblock(s: RpcSubblock): Subblock {
  return {
    height: BigInt(s.height),
    slot: BigInt(s.slot),
    index: Number(s.index),
    last: s.last,
    leader: s.leader,
    chains: (s.chains ?? []).map((c) => ({
      chainId: Number(c.chainId),
      blockNumber: BigInt(c.blockNumber),
      transactions: c.transactions ?? [],
      gasUsed: BigInt(c.gasUsed),
      blockHash: c.blockHash,
    })),
  }
}
