package overload

import "time"

// Class says how large a share its requests get, and how long they wait for it.
type Class uint8

// A request may take a further seat if all that run are of lower classes. So a long simulation holds no send up.
const (
	// Simulation is also any other work whose cost its caller chooses, and what is not recognised.
	Simulation Class = iota
	Read
	// PublicCheck is a Check from an address that the operator has not named. Any number of strangers can send those, and what
	// waits takes memory. So it can be refused, though only for too many of its own class.
	PublicCheck
	Send
	// Paid is a send of somebody who has lately paid fees.
	Paid
	// Check is a question of a monitor or an execution client. It is never refused.
	Check
	classes
)

// forever is the patience of what is never refused.
const forever = 24 * time.Hour

// viem gives up on a request after 10 s. It repeats a read that is refused, but never a send.
var terms = [classes]struct {
	name     string
	weight   float64
	patience time.Duration
	// rationed says that even one seat can be too much for it. A simulation can stall a client, and most of a stranger's bundle is
	// work after its answer, at all operators.
	rationed bool
}{
	Simulation:  {"simulation", 1, 3 * time.Second, true},
	Read:        {"read", 4, 3 * time.Second, false},
	PublicCheck: {"public-check", 4, 5 * time.Second, false},
	Send:        {"send", 16, 4 * time.Second, true},
	Paid:        {"paid", 64, 5 * time.Second, false},
	Check:       {"check", 16, forever, false},
}

func (c Class) String() string { return terms[c].name }
