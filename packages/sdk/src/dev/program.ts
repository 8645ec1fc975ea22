// Runs sharedseq-dev as a child process.
import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { type Address, BaseError, type Hex } from 'viem'
import { startTimeout } from '../timer.js'

/** The network for tests did not start, or it ended by itself. */
export class DevNetworkError extends BaseError {
  override name = 'DevNetworkError'
}

export type ProgramOptions = {
  /** The path of `sharedseq-dev`. By default it is that of the package `@op-shared-sequencer/dev`. */
  program?: string | undefined
  /** Gets contracts' `console.log` lines (stdout) and the explanations of reverts (stderr). By default the console does. */
  onOutput?: ((line: string, stream: 'stdout' | 'stderr') => void) | undefined
  /** How long the start may take, in milliseconds. The default is 60,000, and 0 or `Infinity` is no limit. */
  timeout?: number | undefined
}

/** The first line that the program prints with --json. */
export type Endpoints = {
  url: string
  chains: { id: number; url: string; forkBlock?: number }[]
  accounts: { address: Address; privateKey: Hex }[]
  testToken: Address
  testTokenV2: Address
}

/** Milliseconds after which a program that does not stop is killed. */
const stopPatience = 5_000
/** How many lines of stderr an error quotes. */
const quotedLines = 20
const launcher = '@op-shared-sequencer/dev'

async function installedProgram(): Promise<string> {
  const { programPath } = await import(/* @vite-ignore */ launcher).catch((cause: Error) => {
    throw new DevNetworkError(`${launcher} cannot be loaded: install it, or set program to the path of sharedseq-dev.`, { cause })
  })
  try {
    return programPath()
  } catch (error) {
    throw new DevNetworkError((error as Error).message)
  }
}

function printToConsole(line: string, stream: 'stdout' | 'stderr'): void {
  if (stream === 'stdout') console.log(line)
  else console.error(line)
}

function parseEndpoints(line: string): Endpoints | undefined {
  try {
    const parsed = JSON.parse(line)
    return Array.isArray(parsed.chains) && Array.isArray(parsed.accounts) ? parsed : undefined
  } catch {
    return undefined
  }
}

/** Resolves when the program serves requests. If it rejects, no process is left. */
export async function runProgram(flags: string[], options: ProgramOptions): Promise<{ endpoints: Endpoints; stop(): Promise<void> }> {
  const { onOutput = printToConsole, timeout = 60_000 } = options
  const program = options.program ?? (await installedProgram())
  // The system closes the child's stdin however this process ends, so not even SIGKILL leaves an orphan.
  const child = spawn(program, ['--json', '--exit-with-stdin', ...flags])
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(`could not be run (${error.message})`))
    child.on('close', (code, signal) => resolve(`ended with ${signal ?? `exit code ${code}`}`))
  })

  const lastErrors: string[] = []
  const failure = (what: string) => new DevNetworkError([`${program} ${what}.`, ...lastErrors].join('\n'))
  createInterface(child.stderr).on('line', (line) => {
    lastErrors.push(line)
    if (lastErrors.length > quotedLines) lastErrors.shift()
    onOutput(line, 'stderr')
  })

  let startTimer: NodeJS.Timeout | undefined
  const ready = new Promise<Endpoints>((resolve, reject) => {
    startTimer = startTimeout(timeout, () => reject(failure(`was not ready after ${timeout} ms`)))
    void ended.then((how) => reject(failure(how)))
    const lines = createInterface(child.stdout)
    lines.once('line', (first) => {
      lines.on('line', (line) => onOutput(line, 'stdout'))
      const endpoints = parseEndpoints(first)
      if (endpoints) resolve(endpoints)
      else reject(failure(`printed "${first}": expected the endpoints of sharedseq-dev`))
    })
  })

  // A network that nobody stops must not keep the tests' process alive, except while stop() waits for it.
  const handles = [child, child.stdin as Socket, child.stdout as Socket, child.stderr as Socket]
  async function stop(): Promise<void> {
    for (const handle of handles) handle.ref()
    child.stdin.destroy()
    const killTimer = setTimeout(() => child.kill('SIGKILL'), stopPatience)
    const how = await ended
    clearTimeout(killTimer)
    if (child.exitCode !== 0 && !child.killed) throw failure(how)
  }

  try {
    const endpoints = await ready
    for (const handle of handles) handle.unref()
    return { endpoints, stop }
  } catch (error) {
    child.kill('SIGKILL')
    await ended
    throw error
  } finally {
    clearTimeout(startTimer)
  }
}
