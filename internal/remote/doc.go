// Package remote has synchronous calls between rollups. The code is in the packages below it:
//
//   - synccall: finding and checking plans, and their carriers.
//   - abortreason: why remote calls have aborted, in words. No I/O.
//   - syncrouter: deploying the routers.
//   - calltree: a transaction's calls over all chains.
//   - abis: such calls in words, by an app's ABIs, and console.log.
//   - gateway: each chain's Ethereum RPC.
//   - pinned: remote calls at a named block, or with overrides.
//   - callfree: which functions of a contract can call nobody.
//   - door: what a public request passes before it is parsed.
//   - ration: how many bytes of answers, and how many running calls, the callers of a public RPC may have at a time.
//   - unbounded: searches and simulations at a client that would build an answer of any size.
//   - ethrpc: the proxy that the gateway shares with package wallet.
package remote
