// Hardhat's common plugins against the network for tests. The app above needs none of them.
import { fileURLToPath } from 'node:url'
import ethers from '@nomicfoundation/hardhat-ethers'
import chaiMatchers from '@nomicfoundation/hardhat-ethers-chai-matchers'
import networkHelpers from '@nomicfoundation/hardhat-network-helpers'
import testRunner from '@nomicfoundation/hardhat-node-test-runner'
import upgrades from '@openzeppelin/hardhat-upgrades'
import { defineConfig } from 'hardhat/config'

export default defineConfig({
  plugins: [ethers, chaiMatchers, networkHelpers, testRunner, upgrades],
  paths: { sources: 'tools/contracts', tests: 'tools/test', artifacts: 'tools/artifacts', cache: 'tools/cache' },
  solidity: { version: '0.8.25', path: fileURLToPath(import.meta.resolve('solc/soljson.js')) },
  networks: {
    dev: { type: 'http', chainType: 'op', url: 'http://127.0.0.1:7546/eth/901' },
  },
})
