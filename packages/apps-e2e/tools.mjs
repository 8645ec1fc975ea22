import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import solc from 'solc'

/** Compiles Apps.sol, and also writes its artifacts to a folder. */
export function compile(out) {
  const read = (path) => readFileSync(`node_modules/${path}`.replace('node_modules/@op-shared-sequencer/sdk/contracts', '../contracts/src/sync'), 'utf8')
  const settings = { evmVersion: 'cancun', outputSelection: { apps: { '*': ['abi', 'evm.bytecode.object'] } } }
  const input = { language: 'Solidity', sources: { apps: { content: readFileSync('Apps.sol', 'utf8') } }, settings }
  const { errors = [], contracts } = JSON.parse(solc.compile(JSON.stringify(input), { import: (path) => ({ contents: read(path) }) }))
  for (const error of errors) assert.notEqual(error.severity, 'error', error.formattedMessage)
  mkdirSync(out, { recursive: true })
  for (const [name, artifact] of Object.entries(contracts.apps)) {
    artifact.bytecode = `0x${artifact.evm.bytecode.object}`
    writeFileSync(`${out}/${name}.json`, JSON.stringify(artifact))
  }
  return contracts.apps
}

/** A contract as Uniswap has compiled it. */
export function uniswap(folder, name) {
  const { abi, bytecode } = JSON.parse(readFileSync(`node_modules/@uniswap/${folder}/${name}.sol/${name}.json`, 'utf8'))
  return { abi, bytecode: bytecode.object }
}

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

/** Runs a server until its test ends. It inherits no variable, which could name a database or switch telemetry on. */
export async function serve(t, program, args, { cwd, env = {} } = {}) {
  const port = await freePort()
  const child = fork(resolve('node_modules/.bin', program), [...args, '--port', port], { cwd, env, execArgv: ['-r', resolve('loopback.cjs')], stdio: ['ignore', 2, 2, 'ipc'] })
  t.after(() => child.kill('SIGKILL'))
  const ended = once(child, 'exit').then(([code]) => assert.fail(`${program} has ended with ${code}`))
  const poll = async (check) => (await check()) || Promise.race([setTimeout(250), ended]).then(() => poll(check))
  const url = `http://127.0.0.1:${port}`
  await poll(() => fetch(`${url}/health`).catch(() => false))
  return { url, poll }
}
