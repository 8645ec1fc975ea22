// Small apps on ethers and viem, for synccall.TestEthersAndViem, which makes the blocks and the troubles.
//   node libraries.mjs <app> <gateway> <arguments as JSON>    prints a list of results
import { JsonRpcProvider, Wallet } from 'ethers'
import { createPublicClient, createWalletClient, http, toHex } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'

const [app, url, args] = process.argv.slice(2)
const ethers = new JsonRpcProvider(url, 901, { staticNetwork: true })
const viem = createPublicClient({ transport: http(url, { batch: true, timeout: 0 }) })

const apps = {
  /** Asks at once for a balance and for some reads, which the library sends as one batch. */
  page({ library, to, reads, balance }) {
    const address = `0x${'11'.repeat(20)}`
    const calls = Array.from({ length: reads }, (_, i) => ({ to, data: toHex(i, { size: 32 }) }))
    const asked =
      library === 'ethers'
        ? [...(balance ? [ethers.getBalance(address)] : []), ...calls.map((call) => ethers.call(call))].map((p) => p.catch((e) => e.code))
        : [...(balance ? [viem.getBalance({ address })] : []), ...calls.map((call) => viem.call(call).then((r) => r.data))].map((p) => p.catch((e) => e.name))
    return Promise.all(asked)
  },

  /** Sends a transaction of type 0, at the price that the library chooses. */
  async legacy({ library, to, key }) {
    if (library === 'ethers') return [(await new Wallet(key, ethers).sendTransaction({ to, type: 0 })).hash]
    const wallet = createWalletClient({ account: privateKeyToAccount(key), transport: http(url, { timeout: 0 }) })
    return [await wallet.sendTransaction({ to, gasPrice: await viem.getGasPrice() })]
  },

  /** Previews the calls of an account whose ether is an override. */
  async preview({ account, calls }) {
    const { results, assetChanges } = await viem.simulateCalls({
      account,
      calls: calls.map((call) => ({ ...call, value: BigInt(call.value ?? 0) })),
      stateOverrides: [{ address: account, balance: 100n }],
      traceAssetChanges: true,
    })
    return [
      ...results.map((r) => (r.status === 'success' ? `success ${r.data} with ${r.logs.length} logs` : r.status)),
      ...assetChanges.map(({ token, value }) => `${token.symbol} ${value.diff}`),
    ]
  },
}

console.log(JSON.stringify((await apps[app](JSON.parse(args))).map(String)))
ethers.destroy()
