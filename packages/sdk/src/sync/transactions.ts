// What a user does at the router by a plain transaction. These take the client of a rollup, not the operator's.
import type { Account, Address, Chain, Client, Hash, Hex, Transport } from 'viem'
import { readContract, writeContract } from 'viem/actions'
import { type ChainOrId, chainIdOf } from '../bundle.js'
import { syncRouterAbi, syncRouterAddress } from './router.js'

/** A wallet client of a rollup that has an account. */
export type RollupWallet = Client<Transport, Chain | undefined, Account>

const router = { address: syncRouterAddress, abi: syncRouterAbi } as const
const at = (wallet: RollupWallet) => ({ ...router, chain: wallet.chain ?? null })

/** An account's deposit on the client's chain, in wei. */
export function getRouterDeposit(client: Client, { address }: { address: Address }): Promise<bigint> {
  return readContract(client, { ...router, functionName: 'deposits', args: [address] })
}

/** Adds to the deposit from which intents pay fees and send value. It is the wallet's own, or that of `to`. */
export function depositToRouter(wallet: RollupWallet, { value, to }: { value: bigint; to?: Address | undefined }): Promise<Hash> {
  return writeContract(wallet, { ...at(wallet), functionName: 'deposit', args: [to ?? wallet.account.address], value })
}

/** Takes from the wallet's deposit, for itself or for `to`. */
export function withdrawFromRouter(wallet: RollupWallet, { value, to }: { value: bigint; to?: Address | undefined }): Promise<Hash> {
  return writeContract(wallet, { ...at(wallet), functionName: 'withdraw', args: [to ?? wallet.account.address, value] })
}

/** Deploys on the wallet's chain the proxy of another chain's account, at `proxyOf(chainId, address)`. */
export function makeProxy(wallet: RollupWallet, { chainId, address }: { chainId: ChainOrId; address: Address }): Promise<Hash> {
  return writeContract(wallet, { ...at(wallet), functionName: 'makeProxy', args: [BigInt(chainIdOf(chainId)), address] })
}

/** Uses up a nonce on the home chain, so that not even a dishonest operator can execute an intent with it. */
export function cancelIntentNonce(wallet: RollupWallet, { nonce }: { nonce: bigint }): Promise<Hash> {
  return writeContract(wallet, { ...at(wallet), functionName: 'cancel', args: [nonce] })
}

export type ActAsProxyParameters = {
  /** The home chain of the user whose proxy acts. */
  homeChainId: ChainOrId
  to: Address
  /** Of the proxy's own ether. */
  value?: bigint | undefined
  data?: Hex | undefined
}

/** Has the user's proxy on the wallet's chain make a call, without an intent: say, to hand over what it holds. */
export function actAsProxy(wallet: RollupWallet, { homeChainId, to, value = 0n, data = '0x' }: ActAsProxyParameters): Promise<Hash> {
  return writeContract(wallet, { ...at(wallet), functionName: 'act', args: [BigInt(chainIdOf(homeChainId)), to, value, data] })
}
