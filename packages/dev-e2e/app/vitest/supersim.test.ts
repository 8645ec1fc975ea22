// What packages/dev/README.md offers in place of supersim's admin methods. It quotes the regions of this file.
import {
  l2ToL2CrossDomainMessengerAbi,
  l2ToL2CrossDomainMessengerAddress,
  messageAccessList,
  messageFromLog,
  relayMessageCall,
  superchainETHBridgeAbi,
  superchainETHBridgeAddress,
} from '@op-shared-sequencer/sdk'
import { startDev } from '@op-shared-sequencer/sdk/dev'
import { encodeAbiParameters, keccak256, parseAbiParameters, parseEventLogs } from 'viem'
import { afterAll, expect, test } from 'vitest'

const dev = await startDev({ relay: false, onOutput() {} })
afterAll(dev.stop)

const { 901: a, 902: b } = dev.chains
const friend = '0x2222222222222222222222222222222222222222'

test('a message is found, named and relayed by hand', async () => {
  const sendEther = { address: superchainETHBridgeAddress, abi: superchainETHBridgeAbi, functionName: 'sendETH', args: [friend, 902n], value: 5n } as const
  const hash = await a.walletClient.writeContract(sendEther)
  expect(await b.publicClient.getBalance({ address: friend })).toBe(0n)

  // #region relay
  const { logs, blockNumber } = await a.publicClient.getTransactionReceipt({ hash })
  const [log] = parseEventLogs({ abi: l2ToL2CrossDomainMessengerAbi, eventName: 'SentMessage', logs })
  const { timestamp } = await a.publicClient.getBlock({ blockNumber })
  const message = messageFromLog(log, { chainId: 901, timestamp })
  const relay = await b.walletClient.sendTransaction(relayMessageCall(message)) // with the access list
  // #endregion

  expect(await b.publicClient.getBalance({ address: friend })).toBe(5n)
  expect(relayMessageCall(message).accessList).toEqual(messageAccessList({ identifier: message.identifier, payloadHash: keccak256(message.payload) }))

  const { destination, messageNonce, sender, target } = log.args
  const fields = parseAbiParameters('uint256, uint256, uint256, address, address, bytes')
  const messageHash = keccak256(encodeAbiParameters(fields, [destination, 901n, messageNonce, sender, target, log.args.message]))
  const relayed = await b.publicClient.getContractEvents({
    address: l2ToL2CrossDomainMessengerAddress,
    abi: l2ToL2CrossDomainMessengerAbi,
    eventName: 'RelayedMessage',
    args: { messageHash },
    fromBlock: 0n,
  })
  expect(relayed).toMatchObject([{ transactionHash: relay }])
})
