package metrics

import (
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/params"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// money has the gauges of ether. What is not known has no series, because 0 would say that it is gone.
type money struct {
	relayer, prover, subsidy *prometheus.GaugeVec
	bond, owed, pot, readAt  *prometheus.GaugeVec
}

func newMoney(gauges makeGauges) money {
	return money{
		relayer: gauges("relayer_balance_ether", "Balance of the relayer on the chain, when it was last read: twice a minute, and at each relay.", chainLabel),
		subsidy: gauges("subsidy_left_ratio", "Part of the home chain's budget for carriers and relay steps that is left. 1 without a limit.", chainLabel),
		prover:  gauges("prover_balance_ether", "Balance of the prover on L1, when it was last read: twice a minute. No series without a prover."),
		bond:    gauges("registry_bond_ether", "Bonds of the set's operators, and of this node's (own). The status is none, active, leaving, withdrawn, slashed or replaced.", "operator", "own", "status"),
		owed:    gauges("registry_owed_ether", "Pay that the holder of the operator's bond can claim, for all its operators together.", "operator", "own"),
		pot:     gauges("registry_pot_ether", "Pay that has reached the distributor, and is not divided yet."),
		readAt:  gauges("registry_funds_timestamp_seconds", "When bonds and pay were last read from L1."),
	}
}

// RelayerBalance reports the relayer's ether on a chain.
func (m *Metrics) RelayerBalance(chain sequence.ChainID, wei *big.Int) {
	m.state.money.relayer.WithLabelValues(chain.String()).Set(ether(wei))
}

// Subsidized reports agreed work with carriers or relay steps: what its senders have paid at home, and what its leader has lost.
func (m *Metrics) Subsidized(home sequence.ChainID, fees, loss *big.Int) {
	m.subsidyFees.WithLabelValues(home.String()).Add(ether(fees))
	m.subsidyCosts.WithLabelValues(home.String()).Add(ether(loss))
}

// ProverBalance reports the prover's ether on L1.
func (m *Metrics) ProverBalance(wei *big.Int) { m.state.money.prover.WithLabelValues().Set(ether(wei)) }

func (m *money) read(funds *client.Funds, st *cometbft.Status) {
	for _, v := range []*prometheus.GaugeVec{m.bond, m.owed, m.pot, m.readAt} {
		v.Reset()
	}
	if funds == nil {
		return
	}
	m.pot.WithLabelValues().Set(ether(funds.Pot.ToInt()))
	m.readAt.WithLabelValues().Set(float64(funds.ReadAt))
	for _, a := range funds.Accounts {
		own := a.Address == st.Operator
		// Outside the set, anybody can register under any name.
		if own || slices.ContainsFunc(st.Operators, func(o cometbft.OperatorStatus) bool { return o.Address == a.Address }) {
			name := strings.ToValidUTF8(a.Name, "?")
			m.bond.WithLabelValues(name, strconv.FormatBool(own), a.Status).Set(ether(a.Bond.ToInt()))
			m.owed.WithLabelValues(name, strconv.FormatBool(own)).Set(ether(a.Owed.ToInt()))
		}
	}
}

func ether(wei *big.Int) float64 {
	f, _ := new(big.Rat).SetFrac(wei, big.NewInt(params.Ether)).Float64()
	return f
}
