// Compiles testdata/Apps.sol against the package's contracts, with the remappings that the docs give.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Abi, Hex } from 'viem'

export type Artifact = { abi: Abi; bytecode: Hex }

/** Finds the compiler, and third parties' contracts. */
export const tools = createRequire(new URL('../../gateway-e2e/', import.meta.url))

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8')

export function compile<const name extends string>(...names: name[]): Record<name, Artifact> {
  const remappings = read('../../docs/certificates.md').match(/^\S+\/=\S+$/gm)
  const locate = (path: string) =>
    path
      .replace('@op-shared-sequencer/sdk/', '')
      .replace(/^(node_modules\/)?@openzeppelin/, '../gateway-e2e/node_modules/@openzeppelin')
      .replace('lib/optimism', '../../build/upstream/optimism')
  const outputSelection = { '*': Object.fromEntries(names.map((name) => [name, ['abi', 'evm.bytecode.object']])) }
  const input = { language: 'Solidity', sources: { Apps: { content: read('test/testdata/Apps.sol') } }, settings: { remappings, outputSelection } }
  const output: {
    errors?: { severity: string; formattedMessage: string }[]
    contracts: Record<string, Record<string, { abi: Abi; evm: { bytecode: { object: string } } }>>
  } = JSON.parse(tools('solc').compile(JSON.stringify(input), { import: (path: string) => ({ contents: read(locate(path)) }) }))
  for (const { severity, formattedMessage } of output.errors ?? []) assert.notEqual(severity, 'error', formattedMessage)
  const compiled = Object.values(output.contracts).flatMap((file) => Object.entries(file))
  return Object.fromEntries(compiled.map(([name, { abi, evm }]) => [name, { abi, bytecode: `0x${evm.bytecode.object}` }])) as never
}
