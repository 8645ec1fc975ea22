import { fileURLToPath } from 'node:url'
import networkHelpers from '@nomicfoundation/hardhat-network-helpers'
import testRunner from '@nomicfoundation/hardhat-node-test-runner'
import viem from '@nomicfoundation/hardhat-viem'
import { defineConfig } from 'hardhat/config'

export default defineConfig({
  plugins: [networkHelpers, testRunner, viem],
  solidity: {
    version: '0.8.25',
    path: fileURLToPath(import.meta.resolve('solc/soljson.js')), // without this line, Hardhat downloads the compiler
  },
  networks: {
    dev: { type: 'http', chainType: 'op', url: 'http://127.0.0.1:7546/eth/901' },
  },
})
