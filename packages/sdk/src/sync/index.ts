export { getBudget, type SimulateBudgetParameters, simulateBudget } from './budget.js'
export {
  type IntentOptions,
  prepareIntent,
  type SimulateSyncCallsReturnType,
  type SyncCallsParameters,
  type SyncEstimate,
  simulateSyncCalls,
  type WriteSyncReturnType,
  writeSyncCalls,
} from './calls.js'
export {
  type ReadSyncContractParameters,
  readSyncContract,
  type SimulateSyncContractReturnType,
  simulateSyncContract,
  type WriteSyncContractParameters,
  writeSyncContract,
} from './contract.js'
export type { SyncCallActions } from './decorator.js'
export * from './errors.js'
export { bringEtherHome } from './ether.js'
export { operationMark, type ResultBound } from './guards.js'
export { type EthersSigner, type IntentAccount, type IntentSigner, intentBundleHash, intentTypedData, type SponsorIntentOptions, signIntent, sponsorIntent } from './intent.js'
export { proxyOf, type RouterOption, syncAccountAddress, syncIntentsAddress, syncRouterAddress, syncRouterV2Address } from './router.js'
export { type IntentSimulation, sendIntent, simulateIntent } from './send.js'
export * from './transactions.js'
