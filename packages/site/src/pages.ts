// Markdown as it is in the repository.
import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'

/** Texts by their path from the root. */
export type Pages = Map<string, string>

export function readAll(dir: string, extension: string): Pages {
  const paths = readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith(extension))
  return new Map(paths.sort().map((path) => [path, readFileSync(posix.join(dir, path), 'utf8')]))
}

/** Where a page is on the site. */
export const route = (path: string) => `/${path}`.replace(/\/README\.md$/, '/index.md')

/** The path from the root that a link on a page leads to. */
export const resolve = (page: string, link: string) => posix.resolve('/', posix.dirname(page), link).slice(1)

/** Replaces the path of each link to another file. Code and anchors stay as they are. */
export function mapLinks(text: string, replace: (link: string) => string): string {
  const codeOrLink = /\\`|(`+)(?!`).*?(?<!`)\1(?!`)|(?<=\]\()(?!\w+:)([^)#\s]+)/gs
  return text.replace(codeOrLink, (all, _ticks, link?: string) => (link ? replace(link) : all))
}
