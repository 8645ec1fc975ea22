package statuspage

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestFunds(t *testing.T) {
	shown := func(in *client.Funds) *funds {
		p := startPage(t, Config{}, &fakeSource{status: Status{Funds: in}})
		return eventually(t, p, func(v view) bool { return v.Status != nil }).Status.Funds
	}
	wei := func(n int64) *hexutil.Big { return (*hexutil.Big)(big.NewInt(n)) }
	require.Nil(t, shown(nil))
	erin := client.Account{Name: "erin", Status: client.BondLeaving, Bond: wei(2e18), Owed: wei(1e18 + 1), WithdrawableAt: 9}
	want := &funds{ReadAt: 7, Pot: "0.5 ETH", Accounts: []account{{Name: "erin", Status: "leaving", Bond: "2 ETH", Owed: "1.000000000000000001 ETH", WithdrawableAt: 9}}}
	require.Equal(t, want, shown(&client.Funds{ReadAt: 7, Pot: wei(5e17), Accounts: []client.Account{erin}}))
}
