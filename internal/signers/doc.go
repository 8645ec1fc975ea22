// Package signers has keys and signatures. The code is in the packages below it:
//
//   - keys: signing in memory.
//   - recovered: the senders of recent transactions.
//   - remotekey: signing at remote signers.
//   - strictsig: signatures as contracts read them.
package signers
