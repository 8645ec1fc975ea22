// The bridge for ERC-7802 tokens.
import { type Address, parseAbi } from 'viem'

/** TokenBridge: `sendERC20` moves tokens by a message, and `transferERC20` by a synchronous call. */
export const tokenBridgeAddress: Address = '0x0D9fB865ABD13C14AED70D98a7726DEBc0b97daF'

export const tokenBridgeAbi = parseAbi([
  'function sendERC20(address token, address to, uint256 amount, uint256 chainId) returns (bytes32 messageHash)',
  'function transferERC20(address token, address to, uint256 amount, uint256 chainId)',
  'function relayERC20(address token, address from, address to, uint256 amount)',
  'event SendERC20(address indexed token, address indexed from, address indexed to, uint256 amount, uint256 destination)',
  'event RelayERC20(address indexed token, address indexed from, address indexed to, uint256 amount, uint256 source)',
  'error ZeroAddress()',
  'error InvalidERC7802()',
  'error Unauthorized()',
])
