package walletqueue

import (
	"fmt"
	"math/big"
)

// HowToEarnTicket is for the sender of a transaction that has no cover.
const HowToEarnTicket = "strangers have used up the leader's time for searches that may end unpaid: " +
	"while it waits, cancel it with a transfer to yourself, and then send it again"

// HowToOutbid is for the sender of one that does not beat the going tip.
func HowToOutbid(going *big.Int) string {
	return fmt.Sprintf("the leader's time goes to higher tips: offer a tip of %d wei per gas", Outbid(going))
}
