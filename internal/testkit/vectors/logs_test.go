package vectors

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSpecRequiredLogs(t *testing.T) {
	entryPoint, token, event, account := addressOf("entry point"), addressOf("token"), hashOf("event"), hashOf("account")
	b := bundleWith(&sequence.Terms{Logs: []sequence.RequiredLog{
		{Address: entryPoint, Topics: [][]byte{event[:], {}, account[:]}, Data: []byte{0, 1}}, {Address: token},
	}})
	args := clientArgs(b)
	args.Items[0].Logs = []client.RequiredLog{{Address: &entryPoint, Topics: []*common.Hash{&event, nil, &account}, Data: []byte{0, 1}}, {Address: &token}}
	require.Equal(t, b.Encode(), must(args.Encode()), "the Go client")
	hash := must(bundlepool.Valid(b)).Hash
	made := []Vector{{
		Type: "Bundle", Name: "required logs", Encoding: b.Encode(), Value: Fields(b),
		Derived: Values{"hash": hash[:], "cancelText": []byte(bundlepool.CancelText(hash))},
	}}

	for _, c := range []struct {
		breaks, name string
		sub          *sequence.Subblock
		logs         []sequence.RequiredLog
	}{
		{"", "128 required logs", atVersion2(opening()), make([]sequence.RequiredLog, 128)},
		{"S7", "129 required logs", atVersion2(opening()), make([]sequence.RequiredLog, 129)},
		{"S7", "required logs out of order", atVersion2(opening()), []sequence.RequiredLog{{Item: 1}, {}}},
		{"S7", "five topics", atVersion2(opening()), []sequence.RequiredLog{{Topics: make([][]byte, 5)}}},
		{"S7", "short topic", atVersion2(opening()), []sequence.RequiredLog{{Topics: [][]byte{{1}}}}},
		{"E", "empty list of required logs", atVersion2(opening()), []sequence.RequiredLog{}},
		{"S10", "required log in version 1", opening(), make([]sequence.RequiredLog, 1)},
	} {
		c.sub.Steps[1].Terms.Logs = c.logs
		v := Vector{Type: "Subblock", Name: c.name, Encoding: c.sub.Encode(), Breaks: c.breaks}
		read, err := sequence.DecodeSubblock(v.Encoding)
		require.Equal(t, c.breaks == "", err == nil, "%s: %v", c.name, err)
		if err == nil {
			v.Derived = Values{"hash": read.Hash().Bytes(), "run 0": sequence.BundleOf(read.Steps[1:]).Hash().Bytes()}
		}
		made = append(made, v)
	}
	Require(t, "logs2.json", made)
}
