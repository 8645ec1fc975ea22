import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { text } from 'node:stream/consumers'

/** A proxy between a gateway and its client. `refusal(method)` gives the HTTP status that a request gets in place of its answer, if any. */
export async function startProxy() {
  const proxy = { target: undefined, refusal: () => undefined }
  const server = createServer(async (asked, answer) => {
    const body = await text(asked).catch(() => '{}')
    const { method } = JSON.parse(body)
    // With a filter the gateway would recognise its own engine, and go around the proxy.
    const status = !proxy.target ? 503 : method === 'eth_newBlockFilter' ? 403 : proxy.refusal(method)
    if (status) return answer.writeHead(status).end()
    request(proxy.target, { method: 'POST', headers: asked.headers }, (got) => got.pipe(answer.writeHead(got.statusCode, got.headers)))
      .on('error', () => answer.destroy())
      .end(body)
  })
  server.keepAliveTimeout = 0
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return Object.assign(proxy, { port: server.address().port })
}

/** Refuses one request in ten. The gateway itself retries those, so the first of each named method gets a status that it passes on. */
export function oneInTen(...methods) {
  const outages = new Set(methods)
  let count = 0
  return Object.assign((method) => (outages.delete(method) ? 503 : ++count % 10 === 0 ? 429 : undefined), { outages })
}
