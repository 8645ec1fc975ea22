import type { Abi, Client, ContractFunctionArgs, ContractFunctionName, ContractFunctionReturnType } from 'viem'
import type { SendBundleReturnType } from '../actions.js'
import type { Intent, SimulateOptions } from '../types.js'
import {
  prepareIntent,
  type SimulateSyncCallsReturnType,
  type SyncCallsParameters,
  simulateSyncCalls,
  type WriteSyncReturnType,
  writeSyncCalls,
} from './calls.js'
import {
  type ReadSyncContractParameters,
  type Reads,
  readSyncContract,
  type SimulateSyncContractReturnType,
  simulateSyncContract,
  type WriteSyncContractParameters,
  type Writes,
  writeSyncContract,
} from './contract.js'
import type { AnySigner, IntentAccount } from './intent.js'
import { type IntentSimulation, sendIntent, simulateIntent } from './send.js'

/** The actions for synchronous calls, as methods of a client. */
export type SyncCallActions = {
  /** {@inheritDoc readSyncContract} */
  readSyncContract: <
    const abi extends Abi | readonly unknown[],
    name extends ContractFunctionName<abi, Reads>,
    const args extends ContractFunctionArgs<abi, Reads, name>,
  >(
    parameters: ReadSyncContractParameters<abi, name, args>,
  ) => Promise<ContractFunctionReturnType<abi, Reads, name, args>>
  /** {@inheritDoc simulateSyncContract} */
  simulateSyncContract: <
    const abi extends Abi | readonly unknown[],
    name extends ContractFunctionName<abi, Writes>,
    const args extends ContractFunctionArgs<abi, Writes, name>,
    account extends IntentAccount,
  >(
    parameters: WriteSyncContractParameters<abi, name, args, account> & SimulateOptions,
  ) => Promise<SimulateSyncContractReturnType<abi, name, args, account>>
  /** {@inheritDoc writeSyncContract} */
  writeSyncContract: <
    const abi extends Abi | readonly unknown[],
    name extends ContractFunctionName<abi, Writes>,
    const args extends ContractFunctionArgs<abi, Writes, name>,
  >(
    parameters: WriteSyncContractParameters<abi, name, args, AnySigner>,
  ) => Promise<WriteSyncReturnType>
  /** {@inheritDoc simulateSyncCalls} */
  simulateSyncCalls: <const calls extends readonly unknown[]>(
    parameters: SyncCallsParameters<calls, IntentAccount> & SimulateOptions,
  ) => Promise<SimulateSyncCallsReturnType<calls>>
  /** {@inheritDoc writeSyncCalls} */
  writeSyncCalls: <const calls extends readonly unknown[]>(parameters: SyncCallsParameters<calls, AnySigner>) => Promise<WriteSyncReturnType>
  /** {@inheritDoc prepareIntent} */
  prepareIntent: <const calls extends readonly unknown[]>(parameters: SyncCallsParameters<calls, IntentAccount>) => Promise<Intent>
  /** {@inheritDoc simulateIntent} */
  simulateIntent: (intent: Parameters<typeof simulateIntent>[1], options?: SimulateOptions) => Promise<IntentSimulation>
  /** {@inheritDoc sendIntent} */
  sendIntent: (intent: Intent) => Promise<SendBundleReturnType>
}

export function syncCallActions(client: Client): SyncCallActions {
  return {
    readSyncContract: (parameters) => readSyncContract(client, parameters),
    simulateSyncContract: (parameters) => simulateSyncContract(client, parameters as never) as never,
    writeSyncContract: (parameters) => writeSyncContract(client, parameters),
    simulateSyncCalls: (parameters) => simulateSyncCalls(client, parameters),
    writeSyncCalls: (parameters) => writeSyncCalls(client, parameters),
    prepareIntent: (parameters) => prepareIntent(client, parameters),
    simulateIntent: (intent, options) => simulateIntent(client, intent, options),
    sendIntent: (intent) => sendIntent(client, intent),
  }
}
