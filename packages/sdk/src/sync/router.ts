// The router of synchronous calls, as in packages/contracts/src/sync.
import { type Address, encodePacked, getContractAddress, parseAbi, zeroHash } from 'viem'
import { type ChainOrId, chainIdOf } from '../bundle.js'

/** The router's address on every chain. */
export const syncRouterAddress = '0x59EbB474e3eF07A63814Ae1a13d0125995a9Cce2' as const

/** `ISyncRouter`. */
export const syncRouterAbi = /*#__PURE__*/ parseAbi([
  'struct Call { uint256 chainId; address to; uint256 value; bytes data; }',
  'struct Intent { address user; uint256[] chains; Call[] calls; uint256 gas; uint256 fee; address payer; uint256 nonce; uint256 deadline; }',
  'event Joined(bytes32 indexed intent, bytes32 indexed plan)',
  'event ProxyCreated(uint256 indexed chainId, address indexed account, address proxy)',
  'event Deposited(address indexed account, uint256 amount)',
  'event Withdrawn(address indexed account, address to, uint256 amount)',
  'event Cancelled(address indexed user, uint256 nonce)',
  'error NotInExecution()',
  'error RemoteRevert(bytes data)',
  'error NoCode(uint256 chainId, address account)',
  'error SameChain()',
  'error ForeignProxy()',
  'error SendFailed(bytes data)',
  'error WrongValue()',
  'error Unauthorized()',
  'error InvalidSignature(address signer)',
  'error NonceUsed(uint256 nonce)',
  'error Expired(uint256 deadline)',
  'error InsufficientDeposit(address account, uint256 deposit, uint256 needed)',
  'error InvalidPlan()',
  'error GasLimitTooLow()',
  'error OverBudget()',
  'error TapeLeft()',
  'error GasCapped()',
  'error ValueToProxy()',
  'error Undelivered(bytes data)',
  'function proxyOf(uint256 chainId, address account) view returns (address proxy)',
  'function makeProxy(uint256 chainId, address account) returns (address proxy)',
  'function originOf(address proxy) view returns (uint256 chainId, address account)',
  'function tryCall(uint256 chainId, address target, bytes data) returns (bool ok, bytes result)',
  'function callWithValue(uint256 chainId, address target, address token, uint256 amount, bytes data) payable returns (bytes result)',
  'function transfer(uint256 chainId, address to, address token, uint256 amount) payable',
  'function act(uint256 chainId, address to, uint256 value, bytes data) returns (bytes result)',
  'function deposit(address account) payable',
  'function withdraw(address to, uint256 amount)',
  'function deposits(address account) view returns (uint256)',
  'function cancel(uint256 nonce)',
  'function nonces(address user, uint256 word) view returns (uint256)',
  'function digestOf(Intent intent) view returns (bytes32)',
])

/** The address that stands for an account of a chain. It is the same on all chains, and known before it is deployed. */
export function proxyOf(chain: ChainOrId, account: Address): Address {
  // An ERC-1167 clone of the first contract that the router has created.
  const code = getContractAddress({ from: syncRouterAddress, nonce: 1n })
  const bytecode = encodePacked(
    ['bytes', 'address', 'bytes', 'uint64', 'address'],
    ['0x6100493d81600a3d39f3363d3d373d3d3d363d73', code, '0x5af43d82803e903d91602b57fd5bf3', BigInt(chainIdOf(chain)), account],
  )
  return getContractAddress({ opcode: 'CREATE2', from: syncRouterAddress, salt: zeroHash, bytecode })
}
