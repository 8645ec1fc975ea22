// spec/versions.md.
import { type Hex, hexToBytes, hexToString, size } from 'viem'
import { ascending, type Derive } from './notation.js'
import { decode, must } from './schema.js'

export type Params = Record<'Version' | 'Subblocks' | 'SubblockBytes' | 'SubblockItems' | 'SlotBytes', bigint> & {
  Refunds: Hex
  SyncChains?: Hex
  Registry?: Hex
  RegistryVersion?: bigint
  Order?: Hex
  BundleOrder?: Hex
  BundleShare?: bigint
  MinTips?: Hex
  SlotGas?: bigint
  SenderGas?: bigint
}
export type Amendment = { Revision: bigint; Params: Params; Force: boolean }

export const within = (n: bigint | number, min: bigint | number, max: bigint | number) => n >= min && n <= max

export function inRange(p: Params | undefined): void {
  if (!p) return
  must('P', within(p.Version, 2, 4) && within(p.Subblocks, 1, 20) && ['off', 'backrun-rebate'].includes(hexToString(p.Refunds)))
  must('P', within(p.SubblockBytes, 2 ** 23, 2 ** 24) && within(p.SubblockItems, 2 ** 18, 2 ** 19))
  must('P', within(p.SlotBytes, p.SubblockBytes, 48 * 2 ** 20))
  must('P', !p.RegistryVersion || (p.RegistryVersion === 2n && p.Version >= 3n && p.Registry))
  const [order, bundleOrder, share] = [hexToString(p.Order ?? '0x'), hexToString(p.BundleOrder ?? '0x'), p.BundleShare ?? 0n]
  must('P', ['', 'fcfs'].includes(order) && ['', 'auction'].includes(bundleOrder) && share <= 100n && share !== 50n)
  must('P', p.Version >= 3n || !(order || bundleOrder || share))
  const tips = hexToString(p.MinTips ?? '0x')
  must('P', p.Version >= 4n || !(tips || p.SlotGas || p.SenderGas))
  must('P', p.SlotGas !== 10_000_000n && p.SenderGas !== 2_000_000n && (!tips || /^([1-9]\d*:[1-9]\d*,){1,128}$/.test(`${tips},`)))
  const pairs = tips ? tips.split(',').map((pair) => pair.split(':').map(BigInt) as [bigint, bigint]) : []
  must('P', ascending(pairs.map(([chain]) => chain)) && pairs.every(([chain, tip]) => chain < 2n ** 64n && within(tip, 2n, 2n ** 64n - 1n)))
  if (!p.SyncChains) return
  const list = hexToString(p.SyncChains)
  must('P', size(p.SyncChains) <= 128 && /^[1-9]\d*(,[1-9]\d*)*$/.test(list))
  const chains = list.split(',').map(BigInt)
  const sorted = chains.every((id, i) => id > (chains[i - 1] ?? 0n) && id < 2n ** 64n)
  must('P', sorted)
}

export function readFrames(encoding: Hex): { Kind: bigint; Data: Hex }[] {
  const list = decode<{ Kind: bigint; Data: Hex }[]>('Frames', encoding)
  must('F', within(list.length, 1, 64) && list.every((frame) => frame.Data !== '0x'))
  return list
}

export const frames: Derive = (encoding) => {
  readFrames(encoding)
  return {}
}

const printable = (text: Hex) => size(text) <= 128 && hexToBytes(text).every((byte) => within(byte, 0x20, 0x7e))

export const announcement: Derive = (encoding) => {
  const a = decode<{ Program: Hex } & Record<'Settings' | 'InForce', { Name: Hex; Value: Hex }[]>>('Announcement', encoding)
  const texts = [a.Program, ...[...a.Settings, ...a.InForce].flatMap((s) => [s.Name, s.Value])]
  must('N', size(encoding) <= 32 * 1024 && texts.every(printable))
  return {}
}
