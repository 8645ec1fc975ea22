// Copies the Solidity that authors of contracts import to a directory: `contracts` in the package's root.
import { cpSync } from 'node:fs'

for (const path of ['sync/ISyncRouter.sol', 'sync/Sync.sol', 'sync/testing', 'sync/v2', 'certificates', 'stake/Standings.sol'])
  cpSync(`../contracts/src/${path}`, `${process.argv[2]}/${path.replace(/^sync\//, '')}`, { recursive: true })
