// The specification's vectors, against the decoder in spec/ and against the SDK.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { type Hex, hexToBytes, keccak256, recoverMessageAddress, slice, toHex } from 'viem'
import { privateKeyToAccount } from 'viem/accounts'
import { encodeBundle, hashBundle } from '../dist/encoding.js'
import { type Bundle, type EncryptionKey, encryptBundle, intentBundleHash, replacementMessage } from '../dist/index.js'
import { checkMarks, digestOf } from '../dist/marks.js'
import { certified } from './spec/certificates.js'
import * as consensus from './spec/consensus.js'
import * as lane from './spec/lane.js'
import { markedBundle } from './spec/marks.js'
import type { Derive, Values } from './spec/notation.js'
import * as operators from './spec/operators.js'
import * as registry from './spec/registry.js'
import { Broken, decode, isZero, specification } from './spec/schema.js'
import * as sequence from './spec/sequence.js'
import * as storage from './spec/storage.js'
import * as versions from './spec/versions.js'

type Vector = { type: string; name: string; encoding: Hex; value?: unknown; given?: Values; derived?: Values; breaks?: string }
const folder = new URL('vectors/', specification)
const vectors = readdirSync(folder).flatMap((file): Vector[] => JSON.parse(readFileSync(new URL(file, folder), 'utf8')))
const valid = (type: string) => vectors.filter((v) => v.type === type && !v.breaks)

const decoders: Record<string, Derive> = {
  Bundle: sequence.bundle,
  'marked bundle': markedBundle,
  Subblock: sequence.subblock,
  submission: sequence.submission,
  Genesis: operators.genesis,
  Set: operators.set,
  SignedChange: operators.signedChange,
  SignedSubblock: operators.signedSubblock,
  Evidence: operators.evidence,
  'vote extension': consensus.voteExtension,
  'framed vote extension': consensus.framedVoteExtension,
  Frames: versions.frames,
  Announcement: versions.announcement,
  gossip: consensus.gossip,
  Certified: certified,
  'registry update': registry.update,
  Standing: registry.standing,
  Envelope: lane.envelope,
  Lane: lane.lane,
  LaneState: lane.laneState,
  LaneVote: () => ({}),
  Sharing: lane.sharing,
  KeygenMessage: lane.keygenMessage,
  Committee: lane.committee,
  Agreement: storage.agreement,
  'ledger segment': storage.segment,
  'sign state file': storage.signStateFile,
  'evidence file': storage.evidenceFile,
}

test('every type has vectors', () => assert.deepEqual(new Set(vectors.map((v) => v.type)), new Set(Object.keys(decoders))))

for (const v of vectors)
  test(`by the specification, ${v.type}: ${v.name}`, () => {
    const derive = () => decoders[v.type]!(v.encoding, v.given ?? {})
    if (v.breaks) return assert.throws(derive, new Broken(v.breaks))
    const derived = derive()
    if (v.type === 'SignedSubblock' && !v.derived?.hash) delete derived.hash // The older vectors do not list it.
    assert.deepEqual(derived, v.derived ?? {})
    const decimal = (_: string, value: unknown) => (typeof value === 'bigint' ? `${value}` : value)
    if (v.value) assert.deepEqual(JSON.parse(JSON.stringify(decode(v.type, v.encoding), decimal)), v.value)
  })

function forSdk(encoding: Hex): Bundle & { expirySlot: bigint } {
  const { Items, Expiry, Terms } = decode<sequence.Bundle>('Bundle', encoding)
  const logsOf = (item: number) =>
    Terms?.Logs?.filter((l) => l.Item === BigInt(item)).map((l) => ({ address: l.Address, topics: l.Topics.map((t) => (t === '0x' ? null : t)), data: l.Data }))
  return {
    items: Items.map(({ Chain, Transaction: transaction, MayRevert: mayRevert, Sync: sync }, i) =>
      transaction === '0x' ? { chainId: Number(Chain), relay: true } : { chainId: Number(Chain), transaction, mayRevert, sync, logs: logsOf(i) },
    ),
    expirySlot: Expiry,
    firstSlot: Terms?.First,
    replacementId: isZero(Terms?.ReplacementID) ? undefined : Terms?.ReplacementID,
    replacementSignature: Terms?.Signature,
    rebate: Terms?.Rebate,
    follows: Terms?.Follows,
    conditions: Terms?.Conditions.map((c) => ({
      chainId: Number(c.Chain),
      blockNumberMin: c.NumberMin,
      blockNumberMax: c.NumberMax,
      timestampMin: c.TimeMin,
      timestampMax: c.TimeMax,
      knownAccounts: Object.fromEntries(
        c.Accounts.map((a) => [a.Address, isZero(a.StorageRoot) ? Object.fromEntries(a.Slots.map((s) => [s.Key, s.Value])) : a.StorageRoot]),
      ),
    })),
  }
}

for (const { name, encoding, derived } of valid('Bundle'))
  test(`the SDK hashes the bundle: ${name}`, async () => {
    const i = decode<sequence.Bundle>('Bundle', encoding).Terms?.Intent
    if (i) {
      const calls = i.Calls.map((c) => ({ chainId: Number(c.ChainID), to: c.To, value: c.Value, data: c.Data }))
      const signed = { user: i.User, chains: i.Chains.map(Number), calls, gas: i.Gas, fee: i.Fee, payer: i.Payer, nonce: i.Nonce, deadline: i.Deadline }
      return assert.equal(intentBundleHash({ ...signed, signature: i.Signature, payerSignature: i.PayerSignature, version: i.Version ? 2 : 1 }), derived!.hash)
    }
    const bundle = forSdk(encoding)
    if (!bundle.replacementId) return assert.equal(hashBundle(encodeBundle(bundle, bundle.expirySlot)), derived!.hash)
    const owner = await recoverMessageAddress({ message: replacementMessage(bundle), signature: bundle.replacementSignature! })
    assert.equal(owner.toLowerCase(), derived!.owner)
  })

for (const { name, encoding, given, derived, breaks } of vectors.filter((v) => v.type === 'marked bundle'))
  test(`the SDK reads the marks: ${name}`, async () => {
    const { items, ...options } = forSdk(encoding)
    if (!options.replacementId) {
      const checked = checkMarks({ items, ...options }, given!.envelope!)
      return breaks ? assert.rejects(checked, /marked for another bundle/) : checked
    }
    const owner = await recoverMessageAddress({ message: replacementMessage({ items, ...options }), signature: options.replacementSignature! })
    assert.equal((await digestOf(items, [], { options, owner })) === derived?.digest, !breaks)
  })

test('the SDK seals the same envelope from the same seed', async (t) => {
  const { encoding } = valid('Bundle')[0]!
  const given = valid('Lane')[0]!.given!
  t.mock.method(crypto, 'getRandomValues', () => hexToBytes(keccak256(encoding)))
  const key = { set: valid('Genesis')[0]!.derived!.id, epoch: 1n, publicKey: slice(given.commitments!, 0, 33) } as EncryptionKey
  const { envelope } = await encryptBundle({ key, bundle: forSdk(encoding), account: privateKeyToAccount(keccak256(toHex('sender'))) })
  assert.equal(envelope, given.envelope)
})
