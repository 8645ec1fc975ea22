import type { Address, Hash, Hex, Log } from 'viem'

/** A transaction of a bundle, signed. */
export type TransactionItem = {
  /** Chain the transaction is signed for. */
  chainId: number
  /** EIP-2718 envelope of the signed transaction. */
  transaction: Hex
  /** The bundle executes also if this transaction reverts. Without it, a revert fails the bundle. */
  mayRevert?: boolean | undefined
  /** It may call contracts of other chains, through the second router. This needs protocol version 3. */
  sync?: boolean | undefined
  /**
   * The bundle fails unless the transaction emits these. They need protocol version 2.
   * @default For `handleOps` of an ERC-4337 EntryPoint, the success of each user operation. `[]` requires nothing.
   */
  logs?: readonly RequiredLog[] | undefined
  relay?: undefined
}

/** A log that a transaction has to emit. */
export type RequiredLog = {
  address: Address
  /** The log's first topics. `null` matches any. */
  topics?: readonly (Hash | null)[] | undefined
  /** What the log's data begins with. */
  data?: Hex | undefined
}

/** A relay step: executes on its chain the L2ToL2 messages that the items before it sent there. */
export type RelayItem = {
  /** Chain the messages are executed on. */
  chainId: number
  relay: true
  transaction?: undefined
  mayRevert?: undefined
  sync?: undefined
  logs?: undefined
}

/** A step of a bundle: they execute in their order. */
export type BundleItem = TransactionItem | RelayItem

/**
 * What must hold on a chain of the bundle when it begins, as in
 * `eth_sendRawTransactionConditional`. Until it expires the bundle waits for that. Bounds are
 * inclusive, of the block that the bundle would be in.
 */
export type BundleConditions = {
  chainId: number
  blockNumberMin?: bigint | undefined
  blockNumberMax?: bigint | undefined
  /** Unix seconds. */
  timestampMin?: bigint | undefined
  /** Unix seconds. */
  timestampMax?: bigint | undefined
  /** By account: the root of its storage, or values by slot. */
  knownAccounts?: Readonly<Record<Address, Hash | Readonly<Record<Hash, Hash>>>> | undefined
}

/** Options of a bundle. Slots are L2 timestamps, in seconds. */
export type BundleOptions = {
  /** First slot it may be executed in. */
  firstSlot?: bigint | undefined
  /**
   * Of the bundles with the same ID and the same signer one waits at a time; another takes its
   * place if it bids a tenth more: `BundleUnderpricedError` if not. `signReplacement` signs.
   */
  replacementId?: Hash | undefined
  /** Over `replacementMessage`, by whose the ID is. */
  replacementSignature?: Hex | undefined
  conditions?: readonly BundleConditions[] | undefined
  /**
   * The bundle follows its first transaction, a public one of somebody else, whose sender gets back what he pays
   * for gas: at most this much, in wei. Who signs the `replacementId` pays: the priority fees of his transactions
   * after the first have to be as high.
   */
  rebate?: bigint | undefined
  /**
   * Hash of a public transaction that the bundle comes right behind, on the chain of its first item. It waits for that
   * until it expires.
   */
  follows?: Hash | undefined
} & (
  | {
      /** Last slot it may be executed in. */
      expirySlot?: bigint | undefined
      maxSlots?: undefined
    }
  | {
      expirySlot?: undefined
      /** How many slots it may wait for, the current one included. */
      maxSlots?: number | undefined
    }
)

/**
 * Transactions over one or more chains that execute in order, in one slot, all or nothing.
 * Without `expirySlot` and `maxSlots` it waits for the operator's default number of slots.
 */
export type Bundle = { items: readonly BundleItem[] } & BundleOptions

/**
 * The state of a bundle.
 *
 * | state | meaning |
 * |---|---|
 * | `pending` | waits to be executed |
 * | `executed` | in agreed blocks that are not safe yet |
 * | `safe` | its blocks are derived from L1 on all its chains |
 * | `failed` | a transaction could not be included or reverted; no chain has any of it |
 * | `expired` | its last slot passed before it was executed |
 * | `undone` | it was executed, its blocks were replaced, and it was not executed again |
 * | `cancelled` | one of its senders cancelled it |
 * | `replaced` | a bundle with the same replacement ID took its place |
 */
export type BundleState =
  | 'pending'
  | 'executed'
  | 'safe'
  | 'failed'
  | 'expired'
  | 'undone'
  | 'cancelled'
  | 'replaced'

/** One transaction of a bundle as it ran. A relay step has one for each message, and a `sync` item has its carriers too. */
export type ExecutedItem = {
  /** Index of the bundle's item. */
  item: number
  chainId: number
  transactionHash: Hash
  blockNumber: bigint
  status: 'success' | 'reverted'
  gasUsed: bigint
  /** Readable; only if it reverted. */
  revertReason?: string | undefined
}

/** Why a bundle did not execute. */
export type BundleFailure = {
  /** Index of the item to blame; absent if none is. */
  item?: number | undefined
  chainId?: number | undefined
  /** Absent if it never came to a transaction. */
  transactionHash?: Hash | undefined
  /** One line. */
  reason: string
  /** What the transaction reverted with: for `decodeErrorResult`. */
  returnData?: Hex | undefined
  /** In a status: the attempt's transactions, up to the one that failed. All were rolled back. */
  items?: ExecutedItem[] | undefined
}

/** What became of a bundle. */
export type BundleStatus = {
  bundleHash: Hash
  state: BundleState
  expirySlot: bigint
  /** How often it was tried. */
  attempts: number
  /** How often its blocks were replaced. */
  undone: number
  /**
   * Slot of the execution in agreed blocks. In the states `pending` and `undone` it is
   * absent or of one whose blocks were replaced; so are `items`.
   */
  slot?: bigint | undefined
  items: ExecutedItem[]
  /**
   * In the states `executed` and `safe`: whether the rollups' nodes of this operator answer from its
   * blocks at the tag `latest`. What is agreed on is there a moment later. Absent if the node is older.
   */
  latest?: boolean | undefined
  /**
   * Whether the set has agreed on the end: no honest operator runs the bundle unless it is sent again. If `false`, the
   * state is only this operator's. Absent in the states `pending`, `executed` and `safe`, and if the node is older.
   */
  final?: boolean | undefined
  /** Why it failed, expired or was undone; in state `pending`, why the last attempt failed or was put off. */
  failure?: BundleFailure | undefined
  /** In state `replaced`: the bundle that took its place. */
  replacedBy?: Hash | undefined
  /** The items that no leader can run without the bundle. Absent if there is none. */
  marked?: number[] | undefined
  /** Only if it came in an envelope. */
  encrypted?: EncryptedStatus | undefined
}

/** Names a subblock. */
export type SubblockPosition = { slot: bigint; index: number }

/** The way of an encrypted bundle so far. A subblock is absent until it is agreed on. */
export type EncryptedStatus = {
  /** Of the key. */
  epoch: bigint
  /** Has fixed its place. */
  listed?: SubblockPosition | undefined
  /** From the votes for this one on, operators could read it. */
  shared?: SubblockPosition | undefined
  /** Has decrypted it. */
  opened?: SubblockPosition | undefined
  /** It had to wait when operators could read it, and something else ran on its chains meanwhile. */
  overtaken: boolean
}

/** The key that bundles are encrypted to. */
export type EncryptionKey = {
  /** ID of the set of operators; zero for one that is alone. */
  set: Hash
  epoch: bigint
  /** A compressed point of P-256. */
  publicKey: Hex
  /** How many of the key's `parts` it takes to read a bundle. */
  threshold: number
  parts: number
  holders: { address: Address; parts: number }[]
  /** One operator has the threshold: encryption hides nothing from it. */
  solo: boolean
  /** How long the key is still accepted after the next one is made. */
  graceSeconds: number
  /** Was under construction when the key was asked for. The next one comes `slotSeconds` later. */
  slot: bigint
  slotSeconds: number
  /** The set's protocol version, if the operator says. */
  protocol?: number | undefined
  /** The wei per gas below which a decrypted bundle fails, for the chains that ask for any. */
  minTips?: Record<number, bigint> | undefined
  /** It was asked for without another operator in `compareWith`, and without `trustOperator`. Nothing is encrypted to it. */
  unconfirmed?: true | undefined
}

/** Names a log on a chain, as the OP Stack's interop specification does. */
export type MessageIdentifier = {
  /** Account that emitted the log. */
  origin: Address
  blockNumber: bigint
  /** Index in the block. */
  logIndex: number
  /** Of the block, Unix seconds. */
  timestamp: bigint
  chainId: number | bigint
}

/** An initiating message: a log that transactions on other chains may execute. */
export type Message = {
  identifier: MessageIdentifier
  /** The log's topics and data, one after another. */
  payload: Hex
  /** keccak256 of the payload. */
  payloadHash: Hash
}

/** A message that a simulated transaction would initiate. */
export type SimulatedMessage = Message & {
  /** Of an L2ToL2 message: the chain it is sent to. */
  destination?: number | undefined
}

/** One transaction of a simulated bundle. */
export type SimulatedItem = ExecutedItem & {
  /** It is the operator's, for a `sync` item. */
  carrier?: boolean | undefined
  logs: Log[]
  /** What it returned or reverted with. */
  returnData: Hex
  /** Index in its block, if the bundle is the first in the slot. */
  position: number
  /**
   * What it would initiate. The identifiers hold if the bundle is executed in the slot that
   * was simulated, as the first.
   */
  messages: SimulatedMessage[]
  /** Its calls, with the option `trace`. */
  trace?: CallFrame | undefined
}

export type SimulateOptions = {
  /** Gives each item its calls. */
  trace?: boolean | undefined
}

/** A call with the calls that it made, as of geth's `callTracer`. */
export type CallFrame = {
  /** In the trace of an intent: the chain that it runs on. */
  chainId?: number | undefined
  /** The opcode, such as `CALL` or `CREATE`. */
  type: string
  from: Address
  to: Address
  value: bigint
  /** Without the transaction's intrinsic gas, as is `gasUsed`. */
  gas: bigint
  gasUsed: bigint
  input: Hex
  output: Hex
  /** The EVM's, such as `out of gas` or `execution reverted`. */
  error?: string | undefined
  revertReason?: string | undefined
  calls: CallFrame[]
  /** `input` or `output` is cut short. */
  truncated: boolean
  /** How many calls are missing below this one. */
  omitted: number
}

/** A figure with its limit. */
export type Usage<unit extends number | bigint = number> = { used: unit; limit: unit }

/**
 * How much a transaction or an intent has used of the limits on remote calls. After an abort it has what was used until then,
 * and the exceeded figure includes the step that went too far.
 */
export type Budget = {
  /** The calls and reads between chains. Equal reads count once, unless a remote write lies between them. */
  calls: Usage
  /** With the home chain. */
  chains: Usage
  /** The data that passes between chains, with each call's header. */
  bytes: Usage
  /** The part of it that arrives at a transaction's home chain. Intents have no such limit. */
  homeBytes?: Usage | undefined
  /** For each chain that has run, the home chain first. A transaction has its own gas limit there. */
  gas: ({ chainId: number } & Usage<bigint>)[]
  /** The gas that finding the calls had taken when its last run was to begin. Blocks do not record it. */
  search?: Usage<bigint> | undefined
  /** The limit that aborts it, if one does. */
  exceeded?: 'calls' | 'chains' | 'bytes' | 'homeBytes' | 'gas' | 'search' | undefined
}

/** How a bundle ranks where bundles are auctioned, in wei. */
export type AuctionBid = {
  /** Decides the auction. From protocol version 4 on it is the lowest of the `payments`, and before that their sum. */
  counts: bigint
  /** Breaks ties. */
  sum: bigint
  /** What each chain's fee recipient gets. */
  payments: { chainId: number; paid: bigint }[]
  /** Set if the bid counts for under a tenth of its average payment. The SDK also warns on the console. */
  warning?: string | undefined
}

/** What executing a bundle would come to. */
export type Simulation = {
  /** Absent unless bundles are auctioned, and this one succeeds. */
  auction?: AuctionBid | undefined
  /** That of `auction`; and with a `sync` item or a `trace`, calls that have done nothing, as to a proxy that is not deployed. */
  warnings?: string[] | undefined
  success: boolean
  /** Slot it was simulated in. */
  slot: bigint
  /** The transactions as they ran, up to the one that failed. */
  items: SimulatedItem[]
  /** One for each `sync` item that has called another chain, or has tried to. `item` is its index in the bundle. */
  budgets?: (Budget & { item: number })[] | undefined
  failure?: BundleFailure | undefined
}

/** A bundle as an operator has it. */
export type StoredBundle = {
  bundleHash: Hash
  items: BundleItem[]
  firstSlot?: bigint | undefined
  expirySlot: bigint
  replacementId?: Hash | undefined
  replacementSignature?: Hex | undefined
  conditions?: BundleConditions[] | undefined
  rebate?: bigint | undefined
  follows?: Hash | undefined
  /** If the bundle stands for one. Its items are then a relay step for each chain. */
  intent?: Intent | undefined
  /** Sum of priority fees times gas limits, in wei. */
  bid: bigint
}

/** One call of an intent. It comes from the user's proxy on its chain. */
export type IntentCall = {
  chainId: number
  to: Address
  /** Wei, from the user's deposit. */
  value: bigint
  data: Hex
}

/** What a user signs for synchronous calls. They happen in order, all or none. */
export type Intent = {
  /** Of the router that the contracts use. In a signed intent, as on the wire, none means the first. @default 2 */
  version?: 1 | 2 | undefined
  user: Address
  /** All that the calls reach. The first is the user's home chain, which has the nonces and deposits. */
  chains: readonly number[]
  calls: readonly IntentCall[]
  /** What the calls may use on each chain. */
  gas: bigint
  /** Wei for the operator, from the payer's deposit. */
  fee: bigint
  /** The user, or a sponsor. */
  payer: Address
  /** Any that the user has not used. */
  nonce: bigint
  /** The last slot in which it may be executed. */
  deadline: bigint
  signature?: Hex | undefined
  /** A sponsor's. */
  payerSignature?: Hex | undefined
}

/** A leader's turn to propose one subblock. */
export type Turn = {
  /** Height of the subblock, from 1; 0 if the operator is alone. */
  height: bigint
  /** Signs the subblock; the zero address if the operator is alone. */
  leader: Address
  /** When it is proposed if all goes well, Unix milliseconds. Absent while the set is behind. */
  expected?: number | undefined
}

/** One operator, and how it delivers. */
export type Operator = {
  name: string
  address: Address
  consensusKey: string
  power: bigint
  /** Turns missed in a row. */
  missed: number
  /** Its turns are shortened, until it has voted for a while. */
  shortened: boolean
  /** Heights with its subblock; this and the next two are of the set's `counted` heights. */
  led: bigint
  /** Turns in which it did not deliver. */
  passed: bigint
  /** Heights agreed on with its vote. */
  voted: bigint
  /** The last of them, 0 if there is none. */
  lastVoted: bigint
  /** It takes part now, as far as the operator that was asked hears. */
  votes?: boolean | undefined
}

/** Who takes part in the agreement, as the operator that was asked hears it. */
export type Quorum = {
  /** Nothing is agreed on until some of the missing are back. */
  lost: boolean
  /** Power that takes part: more than two thirds of `power` have to. */
  voting: bigint
  power: bigint
  missing: MissingOperator[]
  /** How many leaders had their turn at the present height in vain. */
  round: number
  /** When the newest height was agreed on, Unix seconds. */
  agreedAt?: number | undefined
}

/** An operator that does not take part. */
export type MissingOperator = {
  name: string
  address: Address
  power: bigint
  /** When it was heard last, Unix seconds. Absent if it never was. */
  since?: number | undefined
  /** Its node is there, and does not vote. */
  connected: boolean
}

/** A change of the set of operators. */
export type OperatorSetChange = {
  kind: 'addOperator' | 'removeOperator' | 'readmit' | 'setPower' | 'joinChain' | 'leaveChain'
  name?: string | undefined
  address?: Address | undefined
  consensusKey?: string | undefined
  power?: bigint | undefined
  chainId?: number | undefined
  nonce: bigint
  /** The last slot at whose end it can come in force. */
  expirySlot: bigint
}

/** A change that waits for approval: it comes in force when `power` is at least `needed`. */
export type PendingChange = {
  id: Hash
  change: OperatorSetChange
  proposer: Address
  approvals: Address[]
  power: bigint
  needed: bigint
}

/** The set of operators. */
export type Operators = {
  /** ID of the set: part of all that is signed. */
  set: Hash
  /** Height of the subblock agreed on last. */
  height: bigint
  /** Heights that the operator's process has seen agreed on. */
  counted: bigint
  operators: Operator[]
  totalPower: bigint
  /** Chains that take part, ascending. */
  chains: number[]
  pending: PendingChange[]
  /** Absent from operators of earlier versions. */
  quorum?: Quorum | undefined
}

/** How a chain is doing. */
export type ChainStatus = {
  chainId: number
  ready: boolean
  /** Why it is not ready. */
  reason?: string | undefined
  head: { hash: Hash; number: bigint; timestamp: bigint }
  /** The last slot the chain took part in. */
  lastSlot: bigint
  /** What else is wrong with it at this operator, each a sentence. */
  warnings?: string[] | undefined
  /** Advice for its owner, each a sentence. */
  notes?: string[] | undefined
}

/** How an operator takes part in the agreement with the others. */
export type AgreementStatus = {
  nodeId: string
  /** The zero address: it follows and never leads. */
  operator: Address
  power: bigint
  /** Height of the subblock agreed on last. */
  height: bigint
  /** Height of the last subblock of the newest slot in its ledger. */
  durable: bigint
  running: boolean
  syncing: boolean
  peers: number
  /** Node IDs of the peers. */
  connected: string[]
  /** Has made the subblock of the height before `height`; the zero address until it is known. */
  lastLeader: Address
  /** Round it was agreed on in: so many leaders before had missed their turn. */
  lastRound: number
  /** It was in the set, and is not any more. */
  removed?: boolean | undefined
  /** Absent from operators of earlier versions. */
  quorum?: Quorum | undefined
}

/** How the sequencer is doing. */
export type SharedSequencerStatus = {
  /** Built now, or next. */
  slot: bigint
  /** Whether this operator leads it. */
  leader: boolean
  pendingBundles: number
  /** Between two slots. Absent if the node is older. */
  slotSeconds?: number | undefined
  /**
   * Who gets room first. Bundles and relays go before plain transactions in `bundleShare` percent of a block. Unless it is `agreed`,
   * other leaders may differ. Absent if the node is older.
   */
  ordering?: { order: 'priority' | 'fcfs'; bundleOrder: 'arrival' | 'auction'; bundleShare: number; agreed: boolean } | undefined
  /**
   * The groups of chains that can exchange messages, from `lagoonTime` on, in Unix seconds. A group without it has no messages.
   * Bundles span the groups, but relays, intents and remote calls do not. Absent if the node is older, and has only one.
   */
  dependencySets?: { chains: number[]; lagoonTime?: bigint | undefined }[] | undefined
  /** How many bundles of each state this operator knows; `ended` are those that are remembered. */
  bundles: { pending: number; pendingBytes: number; executed: number; undone: number; ended: number }
  chains: ChainStatus[]
  /** What does not work at the moment, of the disk, L1 and second clients. */
  troubles: Trouble[]
  /** What executes messages is stopped at this operator. */
  failsafe?: boolean | undefined
  /** Absent if the operator is alone. */
  agreement?: AgreementStatus | undefined
}

/** Something that has not worked for a while. */
export type Trouble = {
  kind: 'disk' | 'l1' | 'second_client' | 'behind' | 'upgrade' | 'external' | 'registry' | 'signing' | 'signer' | 'endpoint' | 'beacon' | 'derivation' | 'relay' | 'relayer' | 'origins' | 'clock' | 'slow_chain' | 'chain_ahead' | 'gateway' | 'certificate' | 'verifier' | 'hand_over'
  /** What cannot be written, which L1 does not answer, or the chain of the client. */
  what: string
  reason: string
  /** Unix seconds. */
  since: bigint
  /** How often it failed since then. */
  times: number
}

/** A subblock that was agreed on: the next piece of the global order. */
export type Subblock = {
  height: bigint
  slot: bigint
  /** Index in its slot. */
  index: number
  /** Whether it seals the slot. */
  last: boolean
  leader: Address
  chains: {
    chainId: number
    blockNumber: bigint
    transactions: Hash[]
    gasUsed: bigint
    /** Only of the last subblock of a slot. */
    blockHash?: Hash | undefined
  }[]
}

/** A chain's priority fees for bundles, in wei per gas. */
export type Tips = {
  chainId: number
  /** A bundle that pays less fails. */
  minimum: bigint
  /** Above `minimum` while room is scarce. A bundle's priority fees should then cover it for the gas of its relays too. */
  suggested: bigint
}
