// The built site in Chromium, whose path is in CHROMIUM.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chromium } from 'playwright-core'
import { outDir, serve } from './checkout.js'
import { readAll } from './pages.js'

test('the site in a browser', async (t) => {
  const server = await serve()
  t.after(() => server.close())
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM })
  t.after(() => browser.close())
  const page = await browser.newPage({ baseURL: server.resolvedUrls!.local[0] })
  page.setDefaultTimeout(240_000)
  const problems: string[] = []
  page.on('pageerror', (error) => problems.push(`${page.url()}: ${error.message}`))
  page.on('console', (message) => message.type() === 'error' && problems.push(`${page.url()}: ${message.text()}`))

  await t.test('shows every diagram', async () => {
    const illustrated = [...readAll(outDir, '.html')].filter(([, html]) => html.includes('class="diagram"'))
    assert.notEqual(illustrated.length, 0)
    for (const [path] of illustrated) {
      await page.goto(path)
      await page.locator('.diagram img').evaluateAll((images: HTMLImageElement[]) => Promise.all(images.map((image) => image.decode())))
      assert.equal(await page.locator('.diagram img:visible').count(), await page.locator('.diagram').count(), path)
    }
  })

  await t.test('redirects a former page, and keeps the anchor', async () => {
    for (const [from, to] of Object.entries({ 'signers.html': 'keys.html#remote-signers', 'l1.html#several-endpoints': 'operations.html#several-endpoints' })) {
      await page.goto(`docs/${from}`, { waitUntil: 'commit' })
      await page.waitForURL((url) => url.href.endsWith(`/docs/${to}`))
    }
  })

  await t.test('searches the manual and both references', async () => {
    await page.goto('.')
    await page.waitForFunction(() => '__vue_app__' in document.querySelector('#app')!) // until then, buttons do nothing
    for (const [word, path] of Object.entries({ QuorumLost: 'docs/runbook', voidBundle: 'functions/voidBundle', bringHome: 'library.Tokens' })) {
      await page.getByRole('button', { name: 'Search', exact: true }).click()
      await page.locator('#localsearch-input').fill(word)
      await page.locator(`a.result[href*="${path}"]`).first().click()
      await page.locator('main').getByRole('heading', { name: word }).first().waitFor()
    }
  })
  assert.deepEqual(problems, [])
})
