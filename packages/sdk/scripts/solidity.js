// Copies the Solidity that authors of contracts import to a directory: `contracts` in the package's root.
import { cpSync } from 'node:fs'

for (const name of ['ISyncRouter.sol', 'Sync.sol', 'testing'])
  cpSync(`../contracts/src/sync/${name}`, `${process.argv[2]}/${name}`, { recursive: true })
