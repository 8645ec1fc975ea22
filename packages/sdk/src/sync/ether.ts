import { type Address, encodeFunctionData, type Hash, parseAbi } from 'viem'
import { getChainId, simulateContract, writeContract } from 'viem/actions'
import { syncRouterV2Abi as abi } from '../abis.js'
import { type ChainOrId, chainIdOf } from '../bundle.js'
import { type MaxTipsOption, senderOf } from '../caps.js'
import { BundleFormError } from '../errors.js'
import { checkCallOptions } from '../input.js'
import { syncRouterV2Address as router } from './router.js'
import type { RollupWallet } from './transactions.js'

const multicall = '0xcA11bde05977b3631167028862bE2a173976CA11'
const multicallAbi = /* @__PURE__ */ parseAbi(['function aggregate3Value((address, bool, uint256, bytes)[]) payable'])

/**
 * Moves ether from the wallet's proxy on another chain to the wallet, or to `to`, in one transaction. The wallet must use a gateway.
 * If the proxy spends the ether first, the transaction succeeds and moves nothing.
 */
export async function bringEtherHome(wallet: RollupWallet, parameters: { chainId: ChainOrId; value: bigint; to?: Address | undefined } & MaxTipsOption): Promise<Hash> {
  checkCallOptions('The request', parameters, ['chainId', 'value', 'to', 'maxTips'])
  const { value, to = wallet.account.address } = parameters
  const there = BigInt(chainIdOf(parameters.chainId))
  const home = BigInt(await getChainId(wallet))
  // A proxy may make no remote call, so it has Multicall3 send the ether.
  const send = encodeFunctionData({ abi, functionName: 'tryCall', args: [home, to, 0, '0x'] })
  const forward = encodeFunctionData({ abi: multicallAbi, args: [[[router, false, value, send]]] })
  const act = encodeFunctionData({ abi, functionName: 'act', args: [home, multicall, value, forward] })
  const call = { address: router, abi, functionName: 'tryCall', args: [there, router, 0, act] } as const
  const { result } = await simulateContract(wallet, call)
  if (!result[0]) throw new BundleFormError(`The wallet's proxy on chain ${there} cannot send ${value} wei: expected that balance there, and Multicall3.`)
  return writeContract(wallet, { ...call, ...senderOf(wallet, parameters) })
}
