// Package signing owns a node's keys, the records of what they have signed, and what it has seen others sign: certificates of
// statements (certificates.go), and evidence (sightings.go).
//
//   - Keys may be remote. Code signs preimages through keys.Key, and the records stay in the node. CometBFT asks for a vote only
//     once, so the node signs a missed one when its signer is back (remote.go).
//   - Nodes exchange the headers of failed proposals, and flood the evidence that these give (sightings.go). A prover submits it
//     to the registry (internal/l1/stake/prover.go). A node whose keys have signed elsewhere stops signing (guard.go).
//   - A precommit carries its operator's signature of a statement about the height before, so each commit certifies that height
//     (certificates.go). The statement follows from agreed blocks alone, and is on disk before it is signed.
package signing
