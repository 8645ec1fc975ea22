// The nonces that a bundle uses: one for each transaction, and one for each valid EIP-7702 authorization.
import { type Address, parseTransaction, recoverTransactionAddress, type SignedAuthorization, type TransactionSerialized } from 'viem'
import { recoverAuthorizationAddress } from 'viem/utils'
import type { TransactionItem } from './types.js'

/** A nonce that something was signed for. */
export type Use = { chainId: number; address: Address; nonce: number; authorization?: SignedAuthorization }

export const accountKey = (chainId: number, address: Address) => `${chainId} ${address.toLowerCase()}`

/** Undefined if the chain skips the authorization whatever its nonce. */
export async function useOf(chainId: number, authorization: SignedAuthorization): Promise<Use | undefined> {
  if (authorization.chainId && authorization.chainId !== chainId) return undefined
  const address = await recoverAuthorizationAddress({ authorization }).catch(() => undefined)
  return address && { chainId, address, nonce: authorization.nonce, authorization }
}

/** The nonces of a signed transaction, in the order in which the chain uses them. */
export async function usesOf({ chainId, transaction }: TransactionItem): Promise<Use[]> {
  const serializedTransaction = transaction as TransactionSerialized
  const { nonce = 0, authorizationList = [] } = parseTransaction(transaction)
  const authorities = await Promise.all(authorizationList.map((authorization) => useOf(chainId, authorization)))
  return [{ chainId, address: await recoverTransactionAddress({ serializedTransaction }), nonce }, ...authorities.filter((use) => !!use)]
}

/** Follows accounts' nonces through a bundle. It asks a chain only for those that the bundle does not tell. */
export class Nonces {
  private readonly uses: Use[] = []

  constructor(private readonly ask: (chainId: number, address: Address) => Promise<number>) {}

  add(...uses: Use[]): void {
    this.uses.push(...uses)
  }

  /** The account's next nonce, if it follows from the bundle so far, or from its nonce before the bundle. */
  known(chainId: number, address: Address, before?: number): number | undefined {
    return this.uses
      .filter((use) => accountKey(use.chainId, use.address) === accountKey(chainId, address))
      .reduce((next, { nonce, authorization }) => (!authorization || nonce === next ? nonce + 1 : next), before)
  }

  /** Uses the account's next nonce, or a given one. */
  async take(chainId: number, address: Address, given?: number): Promise<number> {
    const nonce = given ?? this.known(chainId, address) ?? this.known(chainId, address, await this.ask(chainId, address))!
    this.add({ chainId, address, nonce })
    return nonce
  }
}
