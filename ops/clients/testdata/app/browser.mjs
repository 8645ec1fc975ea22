// Runs out/browser.js in Chromium, on a page of another origin than the RPCs'.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { chromium } from 'playwright-core'

const [executablePath, ...urls] = process.argv.slice(2)
const server = createServer((_, response) => response.end('<!doctype html><title>app</title>')).listen(0, '127.0.0.1')
await once(server, 'listening')
const browser = await chromium.launch({ executablePath, args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] })
try {
  const page = await browser.newPage()
  page.on('console', (message) => console.error(message.text()))
  await page.goto(`http://127.0.0.1:${server.address().port}`)
  await page.addScriptTag({ path: 'out/browser.js' })
  console.log(await page.evaluate((urls) => app.send(urls), urls))
} finally {
  await browser.close()
  server.close()
}
