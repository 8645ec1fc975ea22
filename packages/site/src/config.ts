// The settings of VitePress.
import { slug } from 'github-slugger'
import { type DefaultTheme, defineConfig } from 'vitepress'

export type Settings = { outDir: string; base: string; sidebar: DefaultTheme.SidebarItem[]; nav: DefaultTheme.NavItem[] }

export const config = ({ outDir, base, sidebar, nav }: Settings) =>
  defineConfig({
    title: 'op-shared-sequencer',
    description: 'Shared sequencing for the OP Stack',
    head: [['link', { rel: 'icon', href: 'data:,' }]],
    outDir,
    base,
    metaChunk: true,
    ignoreDeadLinks: true, // checkLinks reports them, together with anchors
    vite: { build: { chunkSizeWarningLimit: 4096, reportCompressedSize: false } },
    // The pages are written for GitHub: they have its anchors, and braces mean nothing.
    markdown: {
      anchor: { slugify: (heading) => slug(heading) },
      languages: [{ name: 'schema', scopeName: 'source.schema', patterns: [], repository: {} }], // the specification's notation
      attrs: { disable: true },
      config({ renderer: { rules } }) {
        for (const name of ['text', 'code_inline']) {
          const render = rules[name]!
          rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;')
        }
      },
    },
    themeConfig: {
      nav,
      sidebar,
      outline: [2, 3],
      search: {
        provider: 'local',
        options: {
          detailedView: true,
          miniSearch: { searchOptions: { combineWith: 'AND', fuzzy: 0.15, boostDocument: (id: string) => (id.includes('/reference/') ? 0.3 : 1) } },
        },
      },
    },
  })
