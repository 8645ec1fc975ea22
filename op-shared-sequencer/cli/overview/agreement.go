package overview

import (
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
)

// Agreement is the state of the operators' agreement, and of this operator's part in it.
type Agreement struct {
	Set        common.Hash    `json:"set"`
	Operator   common.Address `json:"operator"` // zero: this node follows and never leads
	NodeID     string         `json:"nodeId"`
	Height     uint64         `json:"height"`
	Durable    uint64         `json:"durable"`
	Running    bool           `json:"running"`
	Syncing    bool           `json:"syncing"`
	Removed    bool           `json:"removed"`   // this operator was in the set, and is not any more
	Connected  []string       `json:"connected"` // node IDs
	Counted    uint64         `json:"counted"`   // how many heights the operators' counters cover
	TotalPower uint64         `json:"totalPower"`
	Operators  []Operator     `json:"operators"`
	Pending    int            `json:"pendingChanges"`
	Evidence   int            `json:"evidence"` // number of proofs that operators were dishonest
	// Quorum is absent if the operator runs an earlier version.
	Quorum *Quorum `json:"quorum,omitempty"`
}

// Quorum says who takes part, as far as the operator that was asked can hear.
type Quorum struct {
	Lost   bool   `json:"lost"`   // nothing is agreed on until some of the missing operators are back
	Voting uint64 `json:"voting"` // power that takes part; more than two thirds of Power are needed
	Power  uint64 `json:"power"`  // of all operators
	Round  uint64 `json:"round"`  // how many leaders have failed at the present height
	// AgreedAt is when the last height was agreed on. It is absent at genesis.
	AgreedAt *time.Time `json:"agreedAt,omitempty"`
	Missing  []Missing  `json:"missing"`
}

// Missing is an operator that does not take part.
type Missing struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Power   uint64         `json:"power"`
	// Since is when it was last heard. It is absent if no message from it is known.
	Since     *time.Time `json:"since,omitempty"`
	Connected bool       `json:"connected"` // its node is connected but not voting
}

// Operator is a member of the set, with its counters over the last Agreement.Counted heights.
type Operator struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Self    bool           `json:"self"`
	Power   uint64         `json:"power"`
	// Votes says whether it takes part now.
	Votes     bool   `json:"votes"`
	LastVoted uint64 `json:"lastVoted"`
	Voted     uint64 `json:"voted"`
	Led       uint64 `json:"led"`
	Passed    uint64 `json:"passed"` // turns in which it did not deliver
	Missed    uint64 `json:"missed"` // how many turns in a row it has not delivered
	Shortened bool   `json:"shortened"`
}

func (o *Overview) addAgreement(st *client.AgreementStatus, set *client.Operators, evidence *client.Evidence, names map[common.Address]string) {
	a := &Agreement{
		Set: set.Set, Operator: st.Operator, NodeID: st.NodeID, Height: uint64(st.Height), Durable: uint64(st.Durable),
		Running: st.Running, Syncing: st.Syncing, Removed: st.Removed, Connected: append([]string{}, st.Connected...), Counted: uint64(set.Counted),
		TotalPower: uint64(set.TotalPower), Operators: []Operator{}, Pending: len(set.Pending), Quorum: NewQuorum(set.Quorum),
	}
	if evidence != nil {
		a.Evidence = len(evidence.Subblocks) + len(evidence.Votes)
	}
	for _, op := range set.Operators {
		a.Operators = append(a.Operators, Operator{
			Name: op.Name, Address: op.Address, Self: op.Address == st.Operator, Power: uint64(op.Power), Votes: op.Votes,
			LastVoted: uint64(op.LastVoted), Voted: uint64(op.Voted), Led: uint64(op.Led), Passed: uint64(op.Passed),
			Missed: uint64(op.Missed), Shortened: op.Shortened,
		})
	}
	if st.LastLeader != (common.Address{}) && st.Height > 0 {
		o.Last = &Turn{Height: uint64(st.Height) - 1, Leader: st.LastLeader, Name: names[st.LastLeader], Round: uint64(st.LastRound)}
	}
	o.Agreement = a
}

// NewQuorum converts the RPC's quorum. It returns nil if the RPC has an earlier version without one.
func NewQuorum(q *client.Quorum) *Quorum {
	if q == nil {
		return nil
	}
	out := &Quorum{
		Lost: q.Lost, Voting: uint64(q.Voting), Power: uint64(q.Power), Round: uint64(q.Round), AgreedAt: timeOf(q.AgreedAt), Missing: []Missing{},
	}
	for _, m := range q.Missing {
		out.Missing = append(out.Missing, Missing{Name: m.Name, Address: m.Address, Power: uint64(m.Power), Since: timeOf(m.Since), Connected: m.Connected})
	}
	return out
}

func timeOf(seconds *hexutil.Uint64) *time.Time {
	if seconds == nil {
		return nil
	}
	t := time.Unix(int64(*seconds), 0).UTC()
	return &t
}

func secondsOf(t *time.Time) *hexutil.Uint64 {
	if t == nil {
		return nil
	}
	return new(hexutil.Uint64(t.Unix()))
}

// Loss explains that the quorum is lost. It is empty if there is a quorum.
func (q *Quorum) Loss() string {
	if q == nil {
		return ""
	}
	told := &client.Quorum{Lost: q.Lost, Voting: hexutil.Uint64(q.Voting), Power: hexutil.Uint64(q.Power), AgreedAt: secondsOf(q.AgreedAt)}
	for _, m := range q.Missing {
		told.Missing = append(told.Missing, m.told())
	}
	return health.Loss(told)
}

// Absence explains how an operator is missing.
func (m *Missing) Absence() string { return health.Absence(m.told()) }

func (m *Missing) told() client.MissingOperator {
	return client.MissingOperator{Name: m.Name, Address: m.Address, Power: hexutil.Uint64(m.Power), Since: secondsOf(m.Since), Connected: m.Connected}
}
