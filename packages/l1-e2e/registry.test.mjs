// Every call of the largest set fits into a transaction, and into what a node estimates.
import { test } from 'node:test'
import * as v from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { hash, me, startL1, terms, word } from './l1.mjs'

const domain = (name) => hash(v.toHex(`op-shared-sequencer/${name}/1`))
const set = word(0x5e)
const keys = Array.from({ length: 130 }, (_, i) => privateKeyToAccount(word(2 + i))).sort((a, b) => (BigInt(a.address) < BigInt(b.address) ? -1 : 1))
const seated = keys.slice(0, 64)
const members = seated.map((k) => v.concat([k.address, v.toHex(1, { size: 12 })]))
const signers = hash(domain('signers'), word(0), word(0), ...members)
const work = keys.slice(0, 128).map((k) => ({ signer: k.address, since: 1n, points: 1000n }))
const rootOf = (s) => hash(...[s.slot, s.index, s.givenUp, s.signers, s.next, s.extension, s.blocksRoot].map(word))
const sign = (key, s) => key.sign({ hash: hash(domain('certificate'), set, word(s.height), s.subblock, rootOf(s)) })

/** As `registry deploy` does, it creates a second registry's parts ahead. */
async function deployRegistry(l1, version, verifier) {
  if (version === 1) return l1.deploy('OperatorRegistry', me, verifier, terms)
  const proxy = '0x4e59b44847b379578588920cA78FbF26c0B4956C'
  await l1.rpc('hardhat_setCode', proxy, '0x365f5f375f365f5ff5600d57fe5b') // CREATE2 of the calldata with salt 0
  const code = l1.initCode('OperatorRegistryV2', me, verifier, terms)
  const address = v.getCreate2Address({ from: proxy, salt: word(0), bytecode: code })
  for (const [name, argument] of [['FeeDistributorV2', terms.payPeriod], ['StatementChecks', verifier]]) await l1.succeed(name, { to: proxy, data: l1.initCode(name, address, argument) })
  await l1.succeed('OperatorRegistryV2', { to: proxy, data: code })
  return l1.at('OperatorRegistryV2', address)
}

for (const fork of ['osaka', 'amsterdam']) {
  for (const version of [1, 2]) {
    test(`under ${fork}, 64 operators use a registry of version ${version}`, async (t) => {
      const l1 = await startL1(fork)
      const verifiers = [await l1.deploy('CertificateVerifier', set, 0n, signers)]
      const registry = await deployRegistry(l1, version, verifiers[0].address)
      if (version === 2) verifiers.push(await l1.deploy('CertificateVerifierV2', registry.address, 0n, signers, 1n))
      await registry.write('open')
      async function join(key, value) {
        const consent = await key.sign({ hash: await registry.read('consentDigest', key.address) })
        await registry.write('join', [key.address, hash(consent), 'operator', `${'a'.repeat(40)}@node.example.org:26656`, consent], { from: key.address, value })
      }
      for (const key of keys.slice(64, 128)) await join(key, 1n)
      for (const key of seated) await join(key, 2n) // each displaces one

      const distributor = l1.at(version === 1 ? 'FeeDistributor' : 'FeeDistributorV2', await registry.read('DISTRIBUTOR'))
      await l1.succeed('a payment', { to: distributor.address, value: 10n ** 18n })
      const standing = { entries: await registry.read('entryCount'), work }
      const slot = BigInt((await l1.rpc('eth_getBlockByNumber', 'latest', false)).timestamp)
      const rows = hash(v.encodeAbiParameters(v.parseAbiParameters('(address signer, uint64 since, uint64 points)[]'), [work]))
      const stands = hash(domain('standing'), word(registry.address), word(standing.entries), rows)
      const extension = version === 1 ? stands : v.concat([v.slice(domain('stamp'), 0, 8), v.toHex(slot, { size: 5 }), v.slice(stands, 0, 19)])
      async function certify(height, next) {
        const statement = { height, subblock: word(1), slot, index: 0n, givenUp: 0n, signers, next, extension, blocksRoot: word(2) }
        return { statement, epoch: 0n, previous: word(0), members, signatures: v.concat(await Promise.all(seated.map((key) => sign(key, statement)))) }
      }
      const certificate = await certify(9n, signers)
      const source = version === 1 ? [] : [await distributor.read('sourceOf', me, word(0))]
      await distributor.write('distribute', [...source, certificate, standing])
      await distributor.write('claim', [seated[0].address])
      const leaver = keys[64].address
      await registry.write('confirmExit', [leaver, certificate, standing])

      const handOver = await certify(9n, word(3))
      for (const verifier of verifiers) {
        await verifier.write('verify', [certificate])
        await verifier.write('handOver', [handOver])
      }
      const two = [certificate.statement, handOver.statement]
      await registry.write('slashStatements', [9n, two.map((s) => s.subblock), two.map(rootOf), await Promise.all(two.map((s) => sign(seated[1], s)))])
      await l1.rpc('evm_increaseTime', Number(terms.unbondingDelay))
      await registry.write('withdraw', [leaver, keys[129].address], { from: leaver })
      t.diagnostic(`most gas: ${JSON.stringify(l1.used)}`)
    })
  }
}
