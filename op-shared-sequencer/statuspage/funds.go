package statuspage

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// funds are client.Funds as the page receives them. Amounts are text, as JavaScript's numbers would round them.
type funds struct {
	ReadAt   uint64    `json:"readAt"`
	Pot      string    `json:"pot"`
	Accounts []account `json:"accounts"`
}

type account struct {
	Name           string         `json:"name"`
	Address        common.Address `json:"address"`
	Status         string         `json:"status"`
	Bond           string         `json:"bond"`
	Owed           string         `json:"owed"`
	WithdrawableAt uint64         `json:"withdrawableAt,omitempty"`
}

func newFunds(in *client.Funds) *funds {
	if in == nil {
		return nil
	}
	out := &funds{ReadAt: uint64(in.ReadAt), Pot: input.FormatEther(in.Pot.ToInt()), Accounts: []account{}}
	for _, a := range in.Accounts {
		out.Accounts = append(out.Accounts, account{
			Name: a.Name, Address: a.Address, Status: a.Status, WithdrawableAt: uint64(a.WithdrawableAt),
			Bond: input.FormatEther(a.Bond.ToInt()), Owed: input.FormatEther(a.Owed.ToInt()),
		})
	}
	return out
}
