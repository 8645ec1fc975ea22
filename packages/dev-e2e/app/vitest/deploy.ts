import type { DevChain } from '@op-shared-sequencer/sdk/dev'
import { getContract, type Hex } from 'viem'

export async function deploy(on: DevChain, { abi, bytecode }: { abi: unknown[]; bytecode: string }, args: unknown[] = []) {
  const hash = await on.walletClient.deployContract({ abi, bytecode: bytecode as Hex, args })
  const { contractAddress } = await on.publicClient.getTransactionReceipt({ hash })
  return getContract({ abi, address: contractAddress!, client: on.walletClient })
}
