package devnet

import "math/big"

// Crossing is a bundle over all chains: ETH goes from each chain to the next one, to an account that was never used, and is
// spent there. Also how many transactions it becomes.
func Crossing(to BundleTarget, user Account, chains []uint64) (*Bundle, int, error) {
	b, count := CrossingSets(to, user, [][]uint64{chains})
	return b, count, nil
}

// CrossingSets is one bundle with a Crossing of each dependency set.
func CrossingSets(to BundleTarget, user Account, sets [][]uint64) (_ *Bundle, transactions int) {
	fresh := MustFresh()
	milli, part := big.NewInt(1e15), big.NewInt(1e14)
	b := NewBundle(to).MaxSlots(60)
	for _, chains := range sets {
		if len(chains) == 1 {
			b.Tx(user, Transfer(chains[0], 0, fresh.Address, milli)).Tx(fresh, Transfer(chains[0], 0, user.Address, part))
			transactions += 2
		}
		for i, next := range chains[1:] {
			b.Tx(user, SendETH(chains[i], 0, fresh.Address, next, milli)).Relay(next).Tx(fresh, Transfer(next, 0, user.Address, part))
			transactions += 3
		}
	}
	return b, transactions
}
