// The encoding of spec/README.md. The schemas are read from the specification's pages, so a wrong page fails the tests.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { fromRlp, type Hex, numberToHex, size, slice, toRlp } from 'viem'

export const specification = new URL('../../../../spec/', import.meta.url)

/** Input breaks the rule that the message names. */
export class Broken extends Error {}

export function must(rule: string, holds: unknown): asserts holds {
  if (!holds) throw new Broken(rule)
}

type Rlp = Hex | readonly Rlp[]
type Field = { name: string; type: string; optional: boolean }

const schemas = new Map<string, string | Field[]>([['hash', 'bytes32'], ['address', 'bytes20']])
for (const page of readdirSync(specification).filter((name) => name.endsWith('.md')))
  for (const [block] of readFileSync(new URL(page, specification), 'utf8').matchAll(/```schema[^`]*/g))
    for (const [, name, list, alias] of block.matchAll(/(\w+) *= (?:\[([^\]]*)\]|(\S+))/g)) {
      assert(!schemas.has(name!), `${name} is defined twice`)
      const fields = [...(list ?? '').matchAll(/(\w+)(\??): ([\w*/]+)/g)]
      schemas.set(name!, alias ?? fields.map((f) => ({ name: f[1]!, optional: f[2] === '?', type: f[3]! })))
    }

export const isZero = (value: unknown) => !value || (Array.isArray(value) && value.length === 0) || (typeof value === 'string' && /^0x0*$/.test(value))

/** Decodes a type of the specification. Optional fields that are zero are left out. */
export function decode<T>(type: string, data: Hex): T {
  let item: Rlp
  try {
    item = fromRlp(data)
  } catch {
    throw new Broken('E')
  }
  const value = read(type, item)
  must('E', encode(type, value) === data)
  return value as T
}

function read(type: string, item: Rlp): unknown {
  const schema = schemas.get(type)
  if (typeof schema === 'string') return read(schema, item)
  if (type.endsWith('/none')) return item.length === 0 ? null : read(type.slice(0, -5), item)
  if (schema || type.endsWith('*')) {
    must('E', typeof item !== 'string')
    if (!schema) return item.map((element) => read(type.slice(0, -1), element))
    const value: Record<string, unknown> = {}
    for (const [i, field] of schema.entries()) {
      must('E', i < item.length || field.optional)
      const absent = i >= item.length || (field.optional && Array.isArray(schemas.get(field.type)) && item[i]!.length === 0)
      const element = absent ? undefined : read(field.type, item[i]!)
      if (!field.optional || !isZero(element)) value[field.name] = element
    }
    return value
  }
  must('E', typeof item === 'string')
  const [, kind, width] = /^(bytes|bool|flag|u)(\d*)$/.exec(type) ?? assert.fail(`${type} is not defined`)
  if (kind === 'bool' || kind === 'flag') return item !== '0x'
  if (kind === 'bytes') {
    must('E', !width || size(item) === Number(width))
    return item
  }
  must('E', size(item) * 8 <= Number(width))
  return item === '0x' ? 0n : BigInt(item)
}

export const encode = (type: string, value: unknown): Hex => toRlp(write(type, value))

export function write(type: string, value: unknown): Rlp {
  const schema = schemas.get(type)
  if (typeof schema === 'string') return write(schema, value)
  if (type.endsWith('/none')) return value ? write(type.slice(0, -5), value) : []
  if (Array.isArray(value)) return value.map((element) => write(type.slice(0, -1), element))
  if (!value && /^bytes\d/.test(type)) return `0x${'00'.repeat(Number(type.slice(5)))}`
  if (!value && type.endsWith('*')) return []
  if (value && type === 'flag') return '0x02'
  if (!schema) return typeof value === 'string' ? (value as Hex) : value ? numberToHex(BigInt(value as bigint | boolean)) : '0x'
  if (!value) return []
  const fields = [...schema]
  const of = (field: Field) => (value as Record<string, unknown>)[field.name]
  while (fields.at(-1)?.optional && isZero(of(fields.at(-1)!))) fields.pop()
  return fields.map((field) => write(field.type, of(field)))
}

/** Reads a concatenation from the front. */
export class Reader {
  constructor(public rest: Hex) {}

  take(bytes: number | bigint): Hex {
    must('E', bytes <= size(this.rest))
    const end = 2 + 2 * Number(bytes)
    const front = this.rest.slice(0, end) as Hex
    this.rest = `0x${this.rest.slice(end)}`
    return front
  }

  littleEndian(bytes: number): bigint {
    return BigInt(`0x${this.take(bytes).slice(2).match(/../g)!.reverse().join('')}`)
  }

  rlpList(): Hex {
    const prefix = Number(this.rest.slice(0, 4))
    must('E', prefix >= 0xc0)
    if (prefix <= 0xf7) return this.take(1 + prefix - 0xc0)
    const head = 1 + prefix - 0xf7
    return this.take(head + Number(slice(this.rest, 1, head)))
  }
}
