// An L1 in this process, on revm.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import edr from '@nomicfoundation/edr'
import * as v from 'viem'
import { privateKeyToAddress } from 'viem/accounts'

export const artifact = (name) => JSON.parse(readFileSync(new URL(`../../build/contracts/forge-artifacts/${name}.sol/${name}.json`, import.meta.url)))
/** The first distributor has no artifact. It differs from the second only by having no sources. */
const abiOf = (name) => name !== 'FeeDistributor' ? artifact(name).abi
  : abiOf('FeeDistributorV2').map((f) => ({ ...f, inputs: f.inputs?.filter((input) => input.name !== '_source') }))
export const word = (x) => v.pad(typeof x === 'string' ? x : v.toHex(x))
export const hash = (...parts) => v.keccak256(v.concat(parts))
export const terms = { bondPerPower: 1n, maxPower: 10n, unbondingDelay: 200_000n, exitTimeout: 400_000n, payPeriod: 1n }
export const me = privateKeyToAddress(word(1))

const context = new edr.EdrContext()
await context.registerProviderFactory(edr.L1_CHAIN_TYPE, edr.l1ProviderFactory())

export async function startL1(hardfork) {
  const blockGasLimit = 60_000_000n
  const provider = await context.createProvider(edr.L1_CHAIN_TYPE, {
    hardfork, chainId: 900n, networkId: 900n, coinbase: new Uint8Array(20), defaultTransactionGasLimit: 16_000_000n, minGasPrice: 0n,
    allowBlocksWithSameTimestamp: false, allowUnlimitedContractSize: false, bailOnCallFailure: true, bailOnTransactionFailure: false,
    genesisState: edr.l1GenesisState(edr.l1HardforkFromString(hardfork)), observability: {}, ownedAccounts: [], precompileOverrides: [],
    mining: { autoMine: true, blockGasLimit, memPool: { order: 'Priority' } }, network: { genesisBlockGasLimit: blockGasLimit },
    transactionGasCap: false, // its pool would count Amsterdam's state gas too
  }, { enable: false, decodeConsoleLogInputsCallback: () => [], printLineCallback() {} }, { subscriptionCallback() {} }, new edr.ContractDecoder())

  async function rpc(method, ...params) {
    const { data } = await provider.handleRequest(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }))
    const { result, error } = typeof data === 'string' ? JSON.parse(data) : data
    assert(!error, `${method}: ${error?.message}`)
    return result
  }
  // By default with the most that a transaction may have, or from Amsterdam on that a node gives a call.
  async function send({ from = me, value = 0n, gas = hardfork === 'osaka' ? 2 ** 24 : 50_000_000, ...tx }) {
    await rpc('hardhat_impersonateAccount', from)
    await rpc('hardhat_setBalance', from, v.toHex(10n ** 24n))
    return rpc('eth_getTransactionReceipt', await rpc('eth_sendTransaction', { from, value: v.toHex(value), gas: v.toHex(gas), ...tx }))
  }
  const used = {}
  async function succeed(what, tx) {
    const receipt = await send(tx)
    assert.equal(receipt.status, '0x1', `${what} fails after ${Number(receipt.gasUsed)} gas`)
    used[what] = Math.max(used[what] ?? 0, Number(receipt.gasUsed))
    return receipt
  }
  function at(name, address) {
    const abi = abiOf(name)
    const call = (functionName, args) => ({ to: address, data: v.encodeFunctionData({ abi, functionName, args }) })
    return {
      address, call,
      read: async (functionName, ...args) => v.decodeFunctionResult({ abi, functionName, data: await rpc('eth_call', call(functionName, args), 'latest') }),
      write: (functionName, args, tx) => succeed(functionName, { ...call(functionName, args), ...tx }),
    }
  }
  const initCode = (name, ...args) => v.encodeDeployData({ abi: artifact(name).abi, bytecode: artifact(name).bytecode.object, args })
  const deploy = async (name, ...args) => at(name, (await succeed(name, { data: initCode(name, ...args) })).contractAddress)
  return { rpc, send, succeed, at, initCode, deploy, used }
}
