// Reference pages from the sources: the SDK's by TypeDoc, and the contracts' by forge doc.
import { posix } from 'node:path'
import { Application, type TypeDocOptions } from 'typedoc'
import type { PluginOptions } from 'typedoc-plugin-markdown'
import { mapLinks, type Pages, readAll } from './pages.js'

export type Reference = { title: string; dir: string; pages: Pages }

export async function sdkReference(sdk: string, out: string): Promise<Reference> {
  const title = 'SDK reference'
  const options: TypeDocOptions & PluginOptions = {
    name: title,
    entryPoints: [`${sdk}/src/index.ts`],
    tsconfig: `${sdk}/tsconfig.json`,
    plugin: ['typedoc-plugin-markdown'],
    out,
    readme: 'none',
    logLevel: 'Warn',
    skipErrorChecking: true, // the SDK's own build checks its types
    excludeExternals: true,
    disableSources: true,
    maxTypeConversionDepth: 4, // ABIs and viem's clients have very deep types
    groupOrder: ['Functions', 'Classes', '*'],
    hidePageHeader: true,
    useCodeBlocks: true,
    useHTMLEncodedBrackets: true,
    sanitizeComments: true,
    tableColumnSettings: { hideInherited: true, hideOverrides: true, hideModifiers: true },
    indexFormat: 'table',
    parametersFormat: 'table',
    classPropertiesFormat: 'table',
    typeAliasPropertiesFormat: 'table',
    typeDeclarationFormat: 'table',
  }
  const typedoc = await Application.bootstrapWithPlugins(options)
  const project = await typedoc.convert()
  if (project) await typedoc.generateOutputs(project)
  if (!project || typedoc.logger.hasErrors()) throw new Error(`TypeDoc failed on ${sdk}: see its errors above`)
  return { title, dir: 'reference/sdk', pages: readAll(out, '.md') }
}

/** Takes what forge doc has written, without private members and the actors of our own tests, and adds an index. */
export function contractsReference(forgeDoc: string): Reference {
  const title = 'Contract reference'
  const dir = 'reference/contracts'
  const pages: Pages = new Map()
  const declarations = new Map<string, string[]>()
  for (const [path, text] of readAll(forgeDoc, '.md')) {
    if (path.endsWith('README.md') || path.startsWith('testing/')) continue
    const file = posix.dirname(path)
    const page = text
      .split(/^(?=#{2,3} )/m)
      .filter((member) => !/```solidity\n[^`/]*\bprivate\b/.test(member))
      .join('')
      .replace(/^## .*\n+(?=## |(?![^]))/gm, '') // sections that are empty now
      .replace(/^\*\*Title:\*\*\n.*\n/m, '')
      .replace('\n', `\n\nDeclared in \`packages/contracts/src/${file}\`.\n\n`)
    pages.set(path, mapLinks(page, (link) => link.replace(/^\/token\//, `/${dir}/`)))
    declarations.set(file, [...(declarations.get(file) ?? []), `[${text.match(/^# (.*)/)![1]}](${path})`])
  }
  let index = `# ${title}\n\nThese pages are generated from the contracts' NatSpec. For an overview, read [Contracts](/packages/contracts/README.md).\n`
  for (const folder of new Set([...declarations.keys()].map(posix.dirname))) {
    index += `\n## ${posix.join('src', folder)}\n\n| file | declares |\n|---|---|\n`
    for (const [file, links] of declarations) if (posix.dirname(file) === folder) index += `| ${posix.basename(file)} | ${links.join(', ')} |\n`
  }
  return { title, dir, pages: pages.set('README.md', index) }
}
