// Finds the examples that send something in the manuals of all releases.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { scriptOf } from '../examples.js'
import { guideIn } from '../reader.js'

export type Example = {
  name: string
  page: string
  /** That of a code block, or `guide` for a page that is followed as a whole. */
  language: string
  code: string
  /** The tree whose SDK or Go client runs it. */
  tree: string
}

const sends: Record<string, RegExp> = {
  ts: /\b(send|write|void)[A-Z]\w*\(/,
  go: /\.Send\w+\(/,
  sh: /\b(cast|bundle|intent) send\b(?! \$SYSTEM_CONFIG)|sharedseq_send/, // an owner's setting on L1 uses none of our programs
}

/** Their examples need more than a devnet, and other tests cover them. */
const otherPages = [
  'docs/install.md', // an installed set: ops/install/test.sh
  'docs/operations.md', // the same in earlier releases
  'docs/certificates.md', // a set that hands over, and a verifier on L1: apps.ts
  'docs/testing-apps.md', // the network for tests: ops/scripts/dev.sh
  'docs/outcomes.md', // the same suites
  'docs/dev.md', // the same network
  'docs/tools.md', // the same suites
  'docs/testing-forks.md', // forks in that network: ops/scripts/tokens.sh
  'docs/adopting.md', // stock chains that migrate: ops/scripts/rehearsal.sh
  'docs/fault-proofs.md', // the rehearsal's own L1 and stock chains: the system tests of the migration
]

/** Pages of docs/ that only earlier releases have. */
const formerPages = ['testing.md'] // the harness of the system tests

/** The tutorial of v0.1.2 gives one step in words. */
function spelledOut(guide: string): string {
  if (!guide.includes('compile it again as in step 2')) return guide
  return guide.replace(/^node shop\.mjs$/m, `${guide.match(/^npx solcjs .*/m)![0]}\n$&`)
}

/** The second router's intents need an account that has enabled them. */
const usesFirstRouter = (code: string) => /writeSyncContract|SendIntent|intent send/.test(code) && !/enableIntents|intent enable|AccountSetup/.test(code)

function examplesOf(page: string, text: string): Pick<Example, 'name' | 'language' | 'code'>[] {
  const guide = guideIn(page, text)
  if (/^sharedseq-dev /m.test(guide)) return [] // it needs the network for tests: pages.ts
  if (/^npm install .*git\+file:/m.test(guide) && guide.includes('```text')) return [{ name: page, language: 'guide', code: spelledOut(guide) }]
  return [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)]
    .map(({ 1: language, 2: code, index }) => ({
      name: `${page}:${text.slice(0, index).split('\n').length}`,
      language: language === 'js' ? 'ts' : language!,
      code: code!,
    }))
    .filter(({ language, code }) => sends[language]?.test(code))
}

/**
 * Pairs each release's examples with its own SDK and with today's, but no code twice with the same one. Commands are today's.
 * The first router's examples run only with their own SDK.
 */
export function findExamples(trees: string): Example[] {
  const found = new Map<string, Example>()
  for (const release of readdirSync(trees).sort().reverse()) {
    const docs = readdirSync(join(trees, release, 'docs')).filter((name) => name.endsWith('.md') && !formerPages.includes(name))
    const pages = ['README.md', 'client/README.md', 'packages/sdk/README.md', 'packages/contracts/README.md', ...docs.map((name) => `docs/${name}`)]
    for (const page of pages) {
      const file = join(trees, release, page)
      if (otherPages.includes(page) || !existsSync(file)) continue
      for (const { name, language, code } of examplesOf(page, readFileSync(file, 'utf8'))) {
        for (const sdk of language === 'sh' ? ['today'] : [release, 'today']) {
          if (sdk === 'today' && usesFirstRouter(code)) continue
          const key = sdk + (language === 'guide' ? scriptOf(page, code).script : code)
          if (!found.has(key)) found.set(key, { name: `${release} ${name} with the programs of ${sdk}`, page, language, code, tree: join(trees, sdk) })
        }
      }
    }
  }
  return [...found.values()]
}
