// Bookmarks, and the messages of released programs, name pages that are now sections of others.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** The page and section of each former page of docs/. */
export const moved = {
  audit: 'cli.html#audit',
  chains: 'membership.html#chains',
  'external-chains': 'relays.html#external-chains',
  forge: 'devnet.html#foundry',
  l1: 'operations.html#l1-endpoints',
  monitoring: 'operations.html#monitoring',
  parameters: 'membership.html#parameters',
  preconfirmations: 'rpc.html#preconfirmations',
  scaling: 'hardware.html#larger-sets',
  signers: 'keys.html#remote-signers',
  snapshots: 'backup.html#snapshots',
  statuspage: 'operations.html#status-page',
  testing: '../op-e2e/index.html#system-tests',
  wallets: 'bundles.html#browser-wallets',
}

/** A redirect keeps the reader's anchor. Its link serves readers without scripts, and checkLinks. */
export function writeRedirects(site: string, targets: Record<string, string>): void {
  for (const [name, target] of Object.entries(targets)) {
    const [page, section] = target.split('#')
    const html = `<!doctype html>
<title>Moved</title>
<script>location.replace('${page}' + (location.hash || '#${section}'))</script>
<a href="${target}">This page has moved.</a>
`
    writeFileSync(join(site, 'docs', `${name}.html`), html, { flag: 'wx' }) // never over a page
  }
}
