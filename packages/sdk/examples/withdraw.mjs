// Withdraws an ether from a devnet's rollup to L1. docs/devnet.md says how to run it.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { createWalletClient, http, parseEther, publicActions } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { chainConfig, publicActionsL1, publicActionsL2, walletActionsL1, walletActionsL2 } from 'viem/op-stack'

const [file, id, to] = process.argv.slice(2)
const devnet = JSON.parse(readFileSync(file))
const { gateway, portal, disputeGameFactory } = devnet.chains[id]
const onL1 = (address) => ({ [devnet.l1ChainId]: { address } })
const contracts = { ...chainConfig.contracts, portal: onL1(portal), disputeGameFactory: onL1(disputeGameFactory) }
const targetChain = { ...chainConfig, id: Number(id), sourceId: devnet.l1ChainId, contracts }
const l1Chain = { id: devnet.l1ChainId, contracts: { multicall3: { address: '0xcA11bde05977b3631167028862bE2a173976CA11' } } }

const account = privateKeyToAccount(process.env.KEY)
const connect = (chain, url) => createWalletClient({ account, chain, transport: http(url), pollingInterval: 1000 }).extend(publicActions)
const l1 = connect(l1Chain, devnet.l1).extend(publicActionsL1()).extend(walletActionsL1())
const l2 = connect(targetChain, gateway).extend(publicActionsL2()).extend(walletActionsL2())

const hash = await l2.initiateWithdrawal({ request: { to, value: parseEther('1'), gas: 21_000n } })
const receipt = await l2.waitForTransactionReceipt({ hash })
const { timestamp: l2Timestamp } = await l2.getBlock({ blockHash: receipt.blockHash }) // games of super roots go by time
const reaches = async (status) => {
  while ((await l1.getWithdrawalStatus({ receipt, targetChain, l2Timestamp })) !== status) await sleep(1000)
}

await reaches('ready-to-prove')
const { game, withdrawal } = await l1.waitToProve({ receipt, targetChain, l2Timestamp })
while ((await l1.getBlock()).timestamp <= game.timestamp) await sleep(1000) // the portal refuses a proof in the game's own block
await l1.proveWithdrawal(await l2.buildProveWithdrawal({ game, withdrawal }))

await reaches('ready-to-finalize')
const finalizing = await l1.finalizeWithdrawal({ targetChain, withdrawal })
await l1.waitForTransactionReceipt({ hash: finalizing }) // getWithdrawalStatus can throw if the block comes between two of its reads
await reaches('finalized')
