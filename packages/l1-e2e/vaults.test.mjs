// A portal finalizes a withdrawal even if its payment fails. These run upstream's portal, lockbox and SystemConfig behind their proxies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as v from 'viem'
import { artifact, hash, me, startL1, terms, word } from './l1.mjs'

const [portal, lockbox, config, zero, one, treasury] = [1, 2, 3, 4, 5, 6].map((n) => v.toHex(0xabc000 + n, { size: 20 }))
const mapped = (key, slot) => hash(word(key), word(slot))
const named = (slot) => BigInt(hash(v.toHex(slot))) - 1n
const vault = '0x4200000000000000000000000000000000000011'
const amount = v.parseEther('10')

/** Returns the call that finalizes a vault's proven withdrawal, and its hash. */
async function withdraw(l1, target) {
  const store = (address, slot, value) => l1.rpc('hardhat_setStorageAt', address, v.toHex(BigInt(slot)), word(value))
  for (const [proxy, name, ...args] of [[portal, 'OptimismPortal2', 1n, 1n], [lockbox, 'ETHLockbox'], [config, 'SystemConfig']]) {
    await l1.rpc('hardhat_setCode', proxy, artifact('Proxy').deployedBytecode.object)
    await store(proxy, named('eip1967.proxy.implementation'), (await l1.deploy(name, ...args)).address)
  }
  const w = [1n, vault, target, amount, 400_000n, '0x']
  const id = hash(v.encodeAbiParameters(v.parseAbiParameters('uint256,address,address,uint256,uint256,bytes'), w))
  for (const entry of [
    [portal, 50, 0xdead], [portal, 55, config], [portal, 62, one], [portal, 63, lockbox], [portal, 64, 1], [portal, mapped(me, mapped(id, 57)), (1n << 160n) | BigInt(zero)],
    [lockbox, 3, zero], [lockbox, mapped(portal, 1), 1],
    [config, 108, zero], [config, mapped(v.toHex('ETH_LOCKBOX', { size: 32 }), 109), 1], [config, named('systemconfig.optimismportal'), portal],
  ]) await store(...entry)
  await l1.rpc('hardhat_setBalance', lockbox, v.toHex(100n * amount))
  return { id, finalize: l1.at('OptimismPortal2', portal).call('finalizeWithdrawalTransaction', [w]) }
}

async function withShare(fork, version) {
  const l1 = await startL1(fork)
  await l1.rpc('hardhat_setCode', zero, '0x60205ff3') // for SuperchainConfig and the dispute game: always 0
  await l1.rpc('hardhat_setCode', one, '0x60015f5260205ff3') // for AnchorStateRegistry and the verifier: always 1
  const distributor = version > 1 ? await l1.deploy('FeeDistributorV2', one, 1n)
    : l1.at('FeeDistributor', await (await l1.deploy('OperatorRegistry', me, one, terms)).read('DISTRIBUTOR'))
  const factory = version > 2 ? await l1.deploy('FeeShares', distributor.address) : distributor
  await factory.write('createShare', [treasury, 2000])
  return { l1, distributor, share: l1.at('FeeShareV3', await factory.read('shareOf', treasury, 2000)) }
}

for (const fork of ['osaka', 'amsterdam']) {
  for (const version of [1, 2, 3]) {
    const loses = fork === 'amsterdam' && version === 2
    test(`under ${fork}, a share of version ${version} ${loses ? 'needs the gas that the manual advises' : 'loses no withdrawal, with any gas'}`, async () => {
      const { l1, distributor, share } = await withShare(fork, version)
      const { id, finalize } = await withdraw(l1, share.address)
      async function outcome(gas) {
        const snapshot = await l1.rpc('evm_snapshot')
        await l1.send({ ...finalize, gas })
        const done = await l1.at('OptimismPortal2', portal).read('finalizedWithdrawals', id)
        if (done && version === 3) await share.write('forward', [mapped(portal, vault)]) // so no finalizer can hide the payer
        const paid = BigInt(await l1.rpc('eth_getBalance', distributor.address, 'latest'))
        await l1.rpc('evm_revert', snapshot)
        return paid === amount ? 'arrives' : done ? 'lost' : 'reverts'
      }
      const seen = new Set()
      for (let gas = 400_000; gas < 1_400_000; gas += 10_000) seen.add(await outcome(gas))
      assert.deepEqual([...seen], loses ? ['reverts', 'lost', 'arrives'] : ['reverts', 'arrives'])
      assert.equal(await outcome(Number(await l1.rpc('eth_estimateGas', { from: me, ...finalize }))), loses ? 'lost' : 'arrives')
      assert.equal(await outcome(1_400_000), 'arrives')
    })
  }

  test(`under ${fork}, more gas never makes a payment to a share fail`, async () => {
    const { l1, share } = await withShare(fork, 3)
    for (let gas = 25_000; gas < 500_000; gas += gas < 60_000 ? 250 : 5000) await l1.succeed(`a payment with ${gas}`, { to: share.address, value: 1n, gas })
  })
}
