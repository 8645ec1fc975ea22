// An app in a browser. It has no key: its account is a JSON-RPC account of the wallet.
import { createPublicClient, createWalletClient, custom, defineChain, http, webSocket } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { browserWallet } from '../sdk/test/browser.ts'

globalThis.installWallet = (key) => {
  globalThis.ethereum = browserWallet(privateKeyToAccount(key))
}

globalThis.shop = async ({ url, ...shop }) => {
  const chain = defineChain({
    id: 901,
    name: 'Rollup A',
    nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 },
    rpcUrls: { default: { http: [url] } },
    contracts: { multicall3: { address: '0xcA11bde05977b3631167028862bE2a173976CA11' } },
  })
  // As wagmi has it: reads go through Multicall3, which catches reverts.
  const reader = createPublicClient({ chain, transport: http(), batch: { multicall: true } })
  const watcher = createPublicClient({ chain, transport: webSocket(url.replace('http', 'ws')) })
  const wallet = createWalletClient({ chain, transport: custom(globalThis.ethereum) })
  await wallet.addChain({ chain })
  const [account] = await wallet.requestAddresses()

  const before = await reader.readContract({ ...shop, functionName: 'left', blockNumber: await reader.getBlockNumber() })
  const { request, result } = await reader.simulateContract({ ...shop, functionName: 'buy', args: [4n], account })
  const { status } = await watcher.waitForTransactionReceipt({ hash: await wallet.writeContract(request) })
  return { type: request.account.type, before, result, status }
}
