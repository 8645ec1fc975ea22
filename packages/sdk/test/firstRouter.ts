import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncRouterAddress } from '@op-shared-sequencer/sdk'
import { type Account, concat, createWalletClient, type Hex, http, publicActions, zeroHash } from 'viem'
import { type Endpoints, repository } from './devnet.js'
import { until } from './server.js'

const deploymentProxy = '0x4e59b44847b379578588920cA78FbF26c0B4956C'

/** Devnets have only the second router. This deploys the first where it is missing. */
export async function deployFirstRouter({ chains }: Endpoints, account: Account): Promise<void> {
  const { bytecode } = JSON.parse(readFileSync(join(repository, 'build/contracts/forge-artifacts/SyncRouter.sol/SyncRouter.json'), 'utf8'))
  const deploy = async ({ rpc }: { rpc: string }) => {
    const wallet = createWalletClient({ account, transport: http(rpc) }).extend(publicActions)
    if (await wallet.getCode({ address: syncRouterAddress })) return
    await wallet.sendTransaction({ chain: null, to: deploymentProxy, data: concat([zeroHash, bytecode.object as Hex]) })
    // A new client refuses to look for receipts while it indexes.
    await until(() => wallet.getCode({ address: syncRouterAddress }))
  }
  await Promise.all(Object.values(chains).map(deploy))
}
