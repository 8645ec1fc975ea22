// Logs that an item has to emit. ERC-4337's EntryPoint succeeds when an operation fails, and tells only in a log.
import { decodeFunctionData, encodeAbiParameters, type Hex, isAddress, isHex, pad, parseAbi, parseTransaction, size, toEventSelector } from 'viem'
import { BundleFormError } from './errors.js'
import { onlyKnown } from './input.js'
import type { BundleItem, RequiredLog } from './types.js'

const maxLogs = 128
const maxTopics = 4

const entryPoints = parseAbi([
  // Version 0.6.
  'struct Op { address sender; uint256 nonce; bytes a; bytes callData; uint256 c; uint256 d; uint256 e; uint256 f; uint256 g; bytes h; bytes i; }',
  'struct Ops { Op[] userOps; address aggregator; bytes signature; }',
  'function handleOps(Op[] ops, address beneficiary)',
  'function handleAggregatedOps(Ops[] ops, address beneficiary)',
  // From 0.7 on.
  'struct Packed { address sender; uint256 nonce; bytes a; bytes callData; bytes32 c; uint256 d; bytes32 e; bytes f; bytes g; }',
  'struct PackedOps { Packed[] userOps; address aggregator; bytes signature; }',
  'function handleOps(Packed[] ops, address beneficiary)',
  'function handleAggregatedOps(PackedOps[] ops, address beneficiary)',
])

// Its topics are the operation's hash, sender and paymaster. Its data begins with the nonce and the success.
const operationEvent = toEventSelector('UserOperationEvent(bytes32,address,address,uint256,bool,uint256,uint256)')

type Operation = { sender: Hex; nonce: bigint; callData: Hex }

/** The user operations in a call's data; none if it is no call of an EntryPoint. */
export function operationsIn(data: Hex): Operation[] {
  try {
    const [given] = decodeFunctionData({ abi: entryPoints, data: data.toLowerCase() as Hex }).args
    return given.flatMap((op): readonly Operation[] => ('userOps' in op ? op.userOps : [op]))
  } catch {
    return []
  }
}

/** The logs which say that the user operations of a transaction have succeeded; none if it is no call of an EntryPoint. */
export function operationLogs(transaction: Hex): RequiredLog[] {
  try {
    const { to: address, data } = parseTransaction(transaction)
    if (!address || !data) return []
    return operationsIn(data).map(({ sender, nonce }) => ({
      address,
      topics: [operationEvent, null, pad(sender.toLowerCase() as Hex)],
      data: encodeAbiParameters([{ type: 'uint256' }, { type: 'bool' }], [nonce, true]),
    }))
  } catch {
    return [] // a transaction that the operator will refuse
  }
}

/** The logs that each item requires. Error: `BundleFormError`. */
export function requiredLogs(items: readonly BundleItem[]): (readonly RequiredLog[])[] {
  const all = items.map((item, i) => {
    if (!item.relay && !item.mayRevert) return item.logs?.map((log, j) => checked(`Log ${j} of item ${i}`, log)) ?? operationLogs(item.transaction)
    if (item.logs?.length) throw new BundleFormError(`Item ${i} has logs, and relay or mayRevert: only a transaction that has to succeed can require logs.`)
    return []
  })
  const count = all.flat().length
  if (count > maxLogs) throw new BundleFormError(`The items require ${count} logs, one for each user operation: expected at most ${maxLogs}.`)
  return all
}

function checked(what: string, log: RequiredLog): RequiredLog {
  onlyKnown(what, log, ['address', 'topics', 'data'])
  const { address, topics = [], data = '0x' } = log
  if (!isAddress(address)) throw new BundleFormError(`${what} has the address ${address}, which is none or has a wrong checksum.`)
  if (topics.length > maxTopics || topics.some((topic) => topic !== null && !(isHex(topic) && topic.length === 66)))
    throw new BundleFormError(`${what} has other topics than a log can have: expected at most ${maxTopics}, each of 32 bytes or null.`)
  if (!isHex(data) || data.length !== 2 + 2 * size(data)) throw new BundleFormError(`${what} has data that is not hex of whole bytes.`)
  return log
}
