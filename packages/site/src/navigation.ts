// The sidebar is the manual's table of pages, so there is one list to maintain.
import { posix } from 'node:path'
import type { DefaultTheme } from 'vitepress'
import { type Pages, resolve, route } from './pages.js'

type Item = DefaultTheme.SidebarItem

const contents = 'docs/README.md'

const links = (text: string) => [...text.matchAll(/\[([^\]]+)\]\(([^)#:]+\.md)(#[^)]*)?\)/g)]
const label = (text: string) => text.replaceAll('`', '').replace(/^(?!op-)./, (first) => first.toUpperCase())

/** Has a group for each reader and task. Throws if it leaves a page out. */
export function sidebar(pages: Pages): Item[] {
  const index = pages.get(contents) ?? ''
  const listed = new Set(['README.md', contents, ...links(index).map((link) => resolve(contents, link[2]!))])

  // A README is the index of the pages beside it.
  const chapters = (readme: string): Item[] =>
    links(pages.get(readme) ?? '').flatMap(([, text, link]) => {
      const path = resolve(readme, link!)
      if (listed.has(path) || posix.join(path, '../README.md') !== readme) return []
      listed.add(path)
      return { text: label(pages.get(path)?.match(/^# (.*)/)?.[1] ?? text!), link: route(path) }
    })

  const groups: Item[] = []
  for (const row of index.match(/^\|.*\]\(.*/gm) ?? []) {
    const [, reader, task] = row.split('|').map((cell) => cell.trim())
    if (reader) groups.push({ text: reader, collapsed: groups.length > 0, items: [] })
    const entries = links(row).map(([, text, link, anchor = '']) => {
      const path = resolve(contents, link!)
      const items = chapters(path)
      return { text: label(text!), link: route(path) + anchor, ...(items.length > 0 && { items, collapsed: true }) }
    })
    groups.at(-1)!.items!.push({ text: task, items: entries })
  }
  const orphans = [...pages.keys()].filter((path) => !listed.has(path))
  if (orphans.length > 0) throw new Error(`${contents}: add these pages to the table: ${orphans.join(', ')}`)
  return groups
}
