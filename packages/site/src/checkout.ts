// The site of this checkout.
import { join } from 'node:path'
import { preview } from 'vite'

export const root = join(import.meta.dirname, '../../..')
export const outDir = join(root, 'build/site')
export const base = join('/', process.env.SITE_BASE ?? '', '/')

/** Takes the next free port if the usual one is busy. */
export const serve = () => preview({ configFile: false, appType: 'mpa', base, build: { outDir }, preview: { host: '127.0.0.1' } })
