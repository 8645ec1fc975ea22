// What a contract on any chain has reverted with.
import { type Abi, ContractFunctionRevertedError, type Hex, parseAbi, toFunctionSelector } from 'viem'
import { syncIntentsAbi, syncRouterAbi, syncRouterV2Abi } from './abis.js'
import type { BundleFailure } from './types.js'

/** What the messenger and the ether bridge revert with, also on behalf of ETHLiquidity. */
export const interopErrors = [
  'error ETHLiquidity_Paused()',
  'error L2ToL2CrossDomainMessenger_MessageTargetUnsafe()',
  'error MessageAlreadyRelayed()',
  'error MessageDestinationSameChain()',
  'error SuperchainETHBridge_AlreadyRefunded()',
  'error SuperchainETHBridge_MessageNotExpired()',
  'error SuperchainETHBridge_SenderIsMessenger()',
] as const

/** Has the errors of the contracts that were called. The routers' and the ether bridge's are always known. */
export type ErrorsAbi = Abi | readonly unknown[]

export type DecodedError = ContractFunctionRevertedError['data']

/** Returns a failure's reason with the error's name, which operators do not know, and viem's error if there is revert data. */
export function decodeFailure(failure: BundleFailure | undefined, abi: ErrorsAbi = [], functionName = 'call') {
  const known = [...(abi as Abi), ...syncRouterAbi, ...syncRouterV2Abi, ...syncIntentsAbi, ...parseAbi(interopErrors)]
  const decode = (data: Hex | undefined) => (data && data !== '0x' ? new ContractFunctionRevertedError({ abi: known, data, functionName }) : undefined)
  const cause = decode(failure?.returnData)
  // The routers wrap the revert of a call with value.
  let inner = cause
  while (inner?.raw?.startsWith(remoteRevert) && inner.data) inner = decode(inner.data.args?.[0] as Hex)
  let reason = failure?.reason ?? ''
  if (inner?.data && inner !== cause) reason = reason.replace(/0x[\da-f]+$/, () => inner.reason ?? inner.data!.errorName)
  else if (cause?.data && cause.metaMessages) reason = reason.replace(/reverted: (error )?0x.*$/, () => `reverted: ${cause.data!.errorName}`)
  return { reason, cause, remote: inner === cause ? undefined : inner?.data, metaMessages: inner?.metaMessages }
}

const remoteRevert = /*#__PURE__*/ toFunctionSelector('RemoteRevert(bytes)')
