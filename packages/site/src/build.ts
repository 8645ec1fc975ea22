// Lays the pages out for VitePress, runs it, and checks the result.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { build } from 'vitepress'
import type { Settings } from './config.js'
import { drawDiagrams } from './diagrams.js'
import { checkLinks } from './links.js'
import { sidebar } from './navigation.js'
import { mapLinks, type Pages, resolve, route } from './pages.js'
import { writeRedirects } from './redirects.js'
import type { Reference } from './reference.js'

type Repository = { root: string; files: string[]; moved?: Record<string, string> }

export async function buildSite(repository: Repository, references: Reference[], outDir: string, base: string): Promise<void> {
  const manual = repository.files.filter((path) => path.endsWith('.md'))
  const pages: Pages = new Map(manual.map((path) => [path, readFileSync(join(repository.root, path), 'utf8')]))
  const nav = references.map(({ title, dir }) => ({ text: title, link: `/${dir}/` }))
  const settings: Settings = { outDir, base, nav, sidebar: [{ text: 'Overview', link: '/' }, ...sidebar(pages), ...nav] }
  for (const reference of references) {
    for (const [path, text] of reference.pages) pages.set(`${reference.dir}/${path}`, `---\nnext: false\n---\n\n${text}`)
  }

  const work = mkdtempSync(join(import.meta.dirname, 'pages-')) // here, Vite finds our node_modules
  try {
    await layOut(repository, pages, work)
    cpSync(join(import.meta.dirname, '../theme'), join(work, '.vitepress/theme'), { recursive: true })
    writeFileSync(join(work, '.vitepress/config.js'), `import { config } from '../../config.js'\nexport default config(${JSON.stringify(settings)})\n`)
    await build(work)
  } finally {
    rmSync(work, { recursive: true })
  }
  writeRedirects(outDir, repository.moved ?? {})
  checkLinks(outDir, base)
}

async function layOut({ root, files }: Repository, pages: Pages, dir: string): Promise<void> {
  const save = (path: string, content: string | Buffer) => {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), content)
  }
  // Puts a link's target on the site, and returns its path there. Links to sources thus need no host of the repository.
  const include = (target: string): string => {
    const page = [target, join(target, 'README.md')].find((path) => pages.has(path))
    if (page) return page
    if (files.includes(target)) {
      const content = readFileSync(join(root, target))
      const image = /\.(png|svg|jpg)$/.test(target)
      const path = image ? target : `source/${target}.txt`
      save(`public/${path}`, image ? content : `\ufeff${content}`) // tells browsers that it is UTF-8
      return path
    }
    const listing = files.filter((file) => file.startsWith(`${target}/`)).map((file) => `- [\`${relative(target, file)}\`](/${file})\n`)
    if (listing.length === 0) return target
    const path = `source/${target}/README.md`
    pages.set(path, `---\nsearch: false\nnext: false\n---\n\n# ${target}\n\n${listing.join('')}`) // the loop below reaches it too
    return path
  }
  for (const [path, text] of pages) {
    const linked = mapLinks(text, (link) => route(include(resolve(path, link))))
    save(route(path), await drawDiagrams(path, linked, save))
  }
}
