// Package l1 has reading L1, and our contracts there. The code is in the packages below it:
//
//   - endpoints: failover among L1 and beacon endpoints.
//   - l1source: L1 as it was last seen.
//   - stake: the operator registry's contracts.
//   - carried: the contracts that programs carry.
//   - initcode: the init code of the contracts that commands deploy.
//   - transact: simulating and sending calls, or writing them for a Safe.
package l1
