package chains

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// What is observed of a chain has one reason, the one that has to be seen to first.
func TestReasons(t *testing.T) {
	eleven, broken := uint64(11), errors.New("connection refused")
	for _, test := range []struct {
		cause  Cause
		text   string
		change func(o *observation)
	}{
		{"", "", func(*observation) {}},
		{NotMember, "not joined the set", func(o *observation) { o.member, o.fault = false, broken }},
		{NoDriver, "virtual node", func(o *observation) { o.driver, o.fault = nil, broken }},
		{NoDriver, "virtual node", func(o *observation) { o.driver.running, o.fault = false, broken }},
		{SwitchedOff, "admin_startSequencer", func(o *observation) { o.driver.active, o.fault = false, broken }},
		{Starting, "initial engine reset", func(o *observation) { o.driver.confirmed = false }},
		{Resetting, "resetting", func(o *observation) { o.driver.resetting = true }},
		{Deriving, "derivation", func(o *observation) { o.driver.deriving = true }},
		{BackingOff, "backing off", func(o *observation) { o.driver.notBefore = start.Add(1) }},
		{EngineFault, "connection refused", func(o *observation) { o.driver.resetting, o.fault = true, broken }},
		{CatchingUp, "deny list", func(o *observation) { o.unread = broken }},
		{Invalidated, "block 11", func(o *observation) { o.denied = &eleven }},
		{NoHead, "head is not known", func(o *observation) { o.head = l2A; o.head = o.driver.unsafe }},
		{SafeLag, "the limit is 1", func(o *observation) { o.driver.maxSafeLag = 1 }},
		{CatchingUp, "resyncing the ledger", func(o *observation) { o.inLine = false }},
		{CatchingUp, "cannot be rewound", func(o *observation) { o.inLine, o.left = false, "its ledger cannot be rewound" }},
		{EngineFault, "does not answer", func(o *observation) { o.inLine, o.silent, o.left = false, errNoAnswer, "else" }},
		{FewOperators, "too few", func(o *observation) { o.quorum, o.failures = false, true }},
		{FailedSlots, "retry it alone", func(o *observation) { o.failures = true }},
	} {
		state := running()
		o := observation{now: start, member: true, driver: &state, head: l2B, inLine: true, quorum: true}
		test.change(&o)
		why := o.reason()
		require.Equal(t, test.cause, why.Cause, "%s", why)
		require.Contains(t, why.String(), test.text)
		require.Equal(t, test.cause == "", why.Ready())
		require.Equal(t, test.cause == "" || test.cause == FailedSlots, why.Buildable())
		require.True(t, why.Ready() || slices.Contains(Causes[:], why.Cause), "metrics have all causes")
	}
}
