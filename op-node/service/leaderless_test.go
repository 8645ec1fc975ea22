package service

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/assert"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func TestWhoseTransactionsReachNoLeader(t *testing.T) {
	member := func(cause chains.Cause) chains.Status {
		return chains.Status{Member: true, Reason: chains.Reason{Cause: cause}}
	}
	operator := &cometbft.Status{Operator: common.Address{1}, Power: 1}
	for name, c := range map[string]struct {
		chain     chains.Status
		agreement *cometbft.Status
		refused   bool
	}{
		"a solo operator":                {member(""), nil, false},
		"a solo operator that starts":    {member(chains.Starting), nil, false},
		"a solo operator that's stopped": {member(chains.SwitchedOff), nil, true},
		"a solo operator that is unfit":  {member(chains.Unfit), nil, true},
		"one stopped operator of a set":  {member(chains.SwitchedOff), operator, false},
		"a set without a quorum":         {member(chains.FewOperators), operator, false},
		"a chain that has left":          {chains.Status{}, operator, true},
		"an operator outside the set":    {member(""), &cometbft.Status{Operator: common.Address{1}}, true},
		"a follower or a sentry":         {member(""), new(cometbft.Status), false},
	} {
		assert.Equal(t, c.refused, whyLeaderless(&c.chain, c.agreement) != "", name)
	}
}
