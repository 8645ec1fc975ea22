// The README's example of the release before. If it fails, mend the product and not this file.
import { publicActionsSharedSequencer, superchainETHBridgeAbi, superchainETHBridgeAddress, UnknownBundleError } from '@op-shared-sequencer/sdk'
import { createClient, createPublicClient, encodeFunctionData, http, parseEther, zeroHash } from 'viem'
import { mnemonicToAccount } from 'viem/accounts'

export async function send([operator, a, b]: string[]): Promise<string> {
  const client = createClient({ transport: http(operator) }).extend(publicActionsSharedSequencer())
  const rollupA = createPublicClient({ transport: http(a) }) // chain 901
  const rollupB = createPublicClient({ transport: http(b) }) // chain 902
  const account = mnemonicToAccount('test test test test test test test test test test test junk')

  const { bundle } = await client.signBundle({
    chains: [rollupA, rollupB],
    maxSlots: 10,
    items: [
      {
        chainId: 901,
        account,
        to: superchainETHBridgeAddress,
        value: parseEther('1'),
        data: encodeFunctionData({ abi: superchainETHBridgeAbi, functionName: 'sendETH', args: [account.address, 902n] }),
      },
      { chainId: 902, relay: true },
      { chainId: 902, account, to: '0x000000000000000000000000000000000000dEaD', value: parseEther('1') },
    ],
  })

  const { bundleHash } = await client.sendBundle(bundle)
  const { slot } = await client.waitForBundle({ bundleHash, throwOnFailure: true })
  const refused = await client.getBundleStatus({ bundleHash: zeroHash }).catch((error: unknown) => error)
  if (!(refused instanceof UnknownBundleError)) throw new Error(`expected an UnknownBundleError: ${refused}`)
  return `${bundleHash} executed in slot ${slot}`
}
