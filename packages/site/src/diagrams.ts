// Diagrams become images while the site is built, so a bad one fails the build and readers load no renderer.
import { posix } from 'node:path'
import mermaid from 'mermaid'

const themes = { light: 'default', dark: 'dark' } as const
const sequence = { mirrorActors: false, noteMargin: 20 } // room for fonts that are wider than Arial

/** Returns the page with images in place of its Mermaid blocks, and saves those beside it. */
export async function drawDiagrams(path: string, page: string, save: (path: string, svg: string) => void): Promise<string> {
  let drawn = page
  for (const { 0: block, 1: source, index } of page.matchAll(/(?<=^ *)```mermaid\n(.*?)```$/gms)) {
    const line = page.slice(0, index).split('\n').length
    let images = ''
    for (const [background, theme] of Object.entries(themes)) {
      const { svg, width, diagramType } = await mermaid.render('diagram', source!, { config: { theme, sequence } }).catch((error: Error) => {
        throw new Error(`${path}:${line}: the diagram does not render: ${error.message}`)
      })
      const image = `${path}.${line}.${background}.svg`
      save(image, svg)
      images += `<img class="on-${background}" src="./${posix.basename(image)}" width="${Math.ceil(width)}" alt="Diagram: ${diagramType}">`
    }
    drawn = drawn.replace(block, `<div class="diagram">${images}</div>\n`)
  }
  return drawn
}
