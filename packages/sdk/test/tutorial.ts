// Does what docs/tutorial.md says, in an empty folder.
import assert from 'node:assert/strict'
import { exec } from 'node:child_process'
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Endpoints } from './devnet.js'

const sdk = fileURLToPath(new URL('..', import.meta.url))

// The variables that npm gives its scripts would point another npm at this package.
const env = { ...process.env, npm_config_local_prefix: undefined, npm_config_ignore_scripts: 'true', npm_config_audit: 'false' }

export async function followTutorial({ sharedSequencer, chains }: Endpoints): Promise<void> {
  const page = readFileSync(join(sdk, '../../docs/tutorial.md'), 'utf8')
    .replace('http://127.0.0.1:7546', sharedSequencer)
    .replace('http://127.0.0.1:9545', chains[901]!.rpc)
    .replace('http://127.0.0.1:9546', chains[902]!.rpc)
  const blocks = (language: string) => [...page.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\n\`\`\``, 'gs'))].map((block) => block[1]!)
  const cwd = mkdtempSync(join(tmpdir(), 'tutorial-'))
  try {
    for (const [, file, code] of page.matchAll(/\*\*(\w+\.\w+)\*\*[^`]*```\w+\n(.*?)```/gs)) appendFileSync(join(cwd, file!), code!)
    let output = ''
    for (const command of blocks('sh').join('\n').split('\n'))
      if (command.includes('git+file:')) linkPackages(cwd)
      else output = (await promisify(exec)(command, { cwd, env })).stdout
    // On a slow machine a bundle can be safe by the time that its state is read.
    assert.deepEqual([output.trim().replaceAll(': safe', ': executed')], blocks('text'))
  } finally {
    rmSync(cwd, { recursive: true })
  }
}

/** Installing from a git URL compiles the SDK again, and ops/clients/test.sh tests that. */
function linkPackages(folder: string): void {
  mkdirSync(join(folder, 'node_modules/@op-shared-sequencer'))
  symlinkSync(sdk, join(folder, 'node_modules/@op-shared-sequencer/sdk'))
  symlinkSync(join(sdk, 'node_modules/viem'), join(folder, 'node_modules/viem'))
}
