// VitePress checks neither anchors nor the sidebar, so the finished HTML is checked.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { readAll } from './pages.js'

/** Throws with all links inside of the site that lead nowhere. */
export function checkLinks(site: string, base: string): void {
  const pages = readAll(site, '.html')
  const broken = new Map<string, string>() // one page for each: all have the sidebar
  for (const [path, html] of pages) {
    for (const [, link] of html.matchAll(/<(?:a|img)\b[^>]*? (?:href|src)="(?!\w+:)([^"]*)"/g)) {
      const { pathname, hash } = new URL(link!, `file://${base}${path}`)
      const target = decodeURI(pathname).replace(/\/$/, '/index.html').slice(base.length)
      const found = hash ? pages.get(target)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) : existsSync(join(site, target))
      if (!found || !pathname.startsWith(base)) broken.set(pathname + hash, path)
    }
  }
  if (broken.size > 0) throw new Error([...broken].map(([link, path]) => `${path}: broken link to ${link}`).join('\n'))
}
