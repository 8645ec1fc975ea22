// The examples of earlier manuals that today's programs refuse, and the step of the changelog that the refusal has to name.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Example } from './manuals.js'

type Break = { uses: RegExp; step: number; argument: string }

const breaks: Break[] = [
  { uses: /sponsorIntent\(\w+, \w+\)/, step: 2, argument: 'maxFee' },
  { uses: /, account, sponsor \}/, step: 2, argument: 'maxFee' },
  { uses: /^(?!.*Compare\().*key\.Encrypt\(/s, step: 5, argument: 'TrustOperator' },
]

/** The text of a step for apps in the changelog of v0.2.0. */
function textOf(step: number): string {
  const release = readFileSync('CHANGELOG.md', 'utf8').split('\n## ').find((section) => section.startsWith('v0.2.0'))
  const forApps = release?.split('\n### ').find((section) => section.startsWith('App developers'))
  return forApps?.split(/^(?=\d+\. )/m).find((text) => text.startsWith(`${step}. `)) ?? assert.fail(`the changelog has no step ${step} for apps`)
}

/** Requires that an example works, or else that it fails as it is known to. */
export async function worksOrNamesItsStep({ code, tree }: Example, running: Promise<void>): Promise<void> {
  const known = basename(tree) === 'today' ? breaks.find(({ uses }) => uses.test(code)) : undefined
  if (!known) return running
  const { step, argument } = known
  await assert.rejects(running, new RegExp(`${argument}.*\\(changelog of v0\\.2\\.0, step ${step} for apps\\)`))
  assert.ok(textOf(step).includes(argument), `step ${step} of the changelog does not name ${argument}`)
}
