import { createConfig } from 'ponder'
import { parseAbi } from 'viem'

const abi = parseAbi(['event Added(uint256 step)', 'function total() view returns (uint256)'])

export default createConfig({
  chains: { home: { id: 901, rpc: process.env.GATEWAY } },
  contracts: { Front: { chain: 'home', abi, address: process.env.FRONT as `0x${string}`, startBlock: Number(process.env.START) } },
})
