// Package overload gives users' requests the processor time that slots leave.
//
// A request works only while it has a seat. Each chain has a lane of seats, and what concerns no single chain has another.
//
//   - A lane's budget of seats follows the slots (budget.go). A probe waits wherever a slot would: in op-node's scheduler, in the
//     kernel's and in the engine's. The budget halves while that takes long, and grows while requests wait.
//     Below one seat, strangers' work gets only a part of the time.
//   - While a queue stands, a slot that works takes its cores' share of the seats. On a small machine, that is all of them. So
//     transactions are admitted no faster than blocks take them, and no core idles.
//   - Requests without a seat wait in a fair queue (lane.go): classes share the time by weight, and a class's callers equally.
//     Each pays for the time in which it has had a seat. So no method needs a price, and a request that fails pays too.
//   - A request gives its seat up while it only waits ([Pause]), and a long batch queues again ([Visit.Enter]).
//
// Seats, unlike a rate, need no guess of a request's cost, and hold from the first moment. Both the budget and the queue are pure:
// gate.go adds the waiting, and watch.go the signals.
//
// A lost quorum or a slow L1 delays no probe, and a slow client takes no other chain's seats. A bundle takes those of its
// slowest chain ([Reach]).
// Consensus and the engines' calls never pass the gate.
package overload
