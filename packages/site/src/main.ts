// Builds the site, or with the argument "serve" serves it. ops/scripts/site.sh runs this.
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { buildSite } from './build.js'
import { base, outDir, root, serve } from './checkout.js'
import { moved } from './redirects.js'
import { contractsReference, sdkReference } from './reference.js'

async function build(): Promise<void> {
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: root, encoding: 'utf8' })
  const files = listed.split('\0').filter((path) => path && existsSync(join(root, path)))
  console.log('site: generating the reference pages')
  const references = [await sdkReference(join(root, 'packages/sdk'), `${outDir}.work/sdk`), contractsReference(`${outDir}.work/contracts`)]
  await buildSite({ root, files, moved }, references, outDir, base)
  console.log('site: wrote build/site; `make site-serve` serves it')
}

try {
  if (process.argv[2] === 'serve') (await serve()).printUrls()
  else await build()
} catch (error) {
  console.error(`site: ${(error as Error).message}`)
  process.exit(1)
}
