import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeAbiParameters, encodeEventTopics, encodeFunctionData, type Hex, serializeTransaction, zeroAddress, zeroHash } from 'viem'
import { entryPoint06Abi, entryPoint07Abi, entryPoint07Address as to, entryPoint08Abi } from 'viem/account-abstraction'
import { encodeBundle } from '../dist/encoding.js'
import { encryptable } from '../dist/encryptable.js'
import { type BundleItem, BundleFormError, type EncryptionKey } from '../dist/index.js'
import { fromRpcBundle, toRpcBundle } from '../dist/rpc.js'

const sender = '0x70997970C51812dc3A010C7d01b50e0d17dc79C8'
const operation = (nonce: bigint) => ({
  ...{ sender, nonce, initCode: '0x', callData: '0x01', paymasterAndData: '0x', signature: '0x', preVerificationGas: 1n },
  ...{ callGasLimit: 1n, verificationGasLimit: 1n, maxFeePerGas: 1n, maxPriorityFeePerGas: 1n, accountGasLimits: zeroHash, gasFees: zeroHash },
})
const calling = (data: Hex) => ({ chainId: 901, transaction: serializeTransaction({ type: 'eip1559', chainId: 901, to, data }) })
const call = (abi: unknown, functionName: string, ops: unknown[]) => calling(encodeFunctionData({ abi, functionName, args: [ops, sender] } as never))
const handleOps = call(entryPoint07Abi, 'handleOps', [operation(1n)])
const sentLogs = (item: BundleItem) => toRpcBundle({ items: [item] }).items[0]!.logs

test('every user operation has to succeed, with each version of the EntryPoint', () => {
  const ops = [operation(7n), operation(1n << 64n)]
  const want = ops.map(({ nonce }) => ({
    address: to.toLowerCase(),
    topics: encodeEventTopics({ abi: entryPoint07Abi, eventName: 'UserOperationEvent', args: { sender } }).slice(0, 3),
    data: encodeAbiParameters([{ type: 'uint256' }, { type: 'bool' }], [nonce, true]),
  }))
  for (const abi of [entryPoint06Abi, entryPoint07Abi, entryPoint08Abi]) {
    assert.deepEqual(sentLogs(call(abi, 'handleOps', ops)), want)
    assert.deepEqual(sentLogs(call(abi, 'handleAggregatedOps', ops.map((op) => ({ userOps: [op], aggregator: zeroAddress, signature: '0x' })))), want)
  }
})

test('other calls, items that may revert, and an empty list require nothing', () => {
  for (const item of [calling('0x12345678'), { ...handleOps, mayRevert: true }, { ...handleOps, logs: [] }]) assert.equal(sentLogs(item), undefined)
})

test('a bundle that is read back keeps its hash', () => {
  for (const logs of [undefined, [], [{ address: to, topics: [null, zeroHash] }]]) {
    const sent = { items: [{ ...handleOps, logs }] }
    assert.equal(encodeBundle(fromRpcBundle(toRpcBundle(sent)), 9n), encodeBundle(sent, 9n))
  }
})

test('logs that cannot be required are refused', () => {
  for (const [item, says] of [
    [{ ...handleOps, mayRevert: true, logs: [{ address: to }] }, /has to succeed/],
    [{ ...handleOps, logs: [{ address: to, topic: [] }] }, /has topic, which is not known/],
    [{ ...handleOps, logs: [{}] }, /address undefined/],
    [{ ...handleOps, logs: [{ address: to, topics: [sender] }] }, /32 bytes or null/],
    [{ ...handleOps, logs: [{ address: to, data: '0x1' }] }, /whole bytes/],
    [call(entryPoint07Abi, 'handleOps', Array(129).fill(operation(1n))), /129 logs/],
  ] as const)
    assert.throws(() => sentLogs(item as never), (err) => err instanceof BundleFormError && says.test(err.message))
  assert.equal(sentLogs(call(entryPoint07Abi, 'handleOps', Array(128).fill(operation(1n))))!.length, 128)
})

test('nothing with logs is encrypted for a set that would only reveal it', () => {
  const key = { slot: 1n, slotSeconds: 1 } as EncryptionKey
  assert.throws(() => encryptable({ items: [handleOps] }, key), /protocol version 2/)
  assert.equal(encryptable({ items: [handleOps] }, { ...key, protocol: 2 }).items[0]!.logs!.length, 1)
})
