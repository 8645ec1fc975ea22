// Adds to dist what tsc does not write.
import { copyFileSync, writeFileSync } from 'node:fs'

// Node, TypeScript and bundlers take a file's format from the nearest package.json.
writeFileSync('dist/cjs/package.json', `${JSON.stringify({ type: 'commonjs', sideEffects: false })}\n`)
copyFileSync('../../LICENSE', 'dist/LICENSE')
