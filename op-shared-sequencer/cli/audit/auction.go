package audit

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Outbid is a bundle that ran before another one which paid more, as far as the ledger shows it. It is no violation: the
// first may have paid through a contract, and the other may have come too late for its auction.
type Outbid struct {
	Slot     sequence.Slot  `json:"slot"`
	Subblock int            `json:"subblock"`
	Leader   common.Address `json:"leader"`
	Name     string         `json:"name,omitempty"`
	Bundle   common.Hash    `json:"bundle"`
	Paid     *big.Int       `json:"paid"` // in wei, at most
	By       common.Hash    `json:"by"`
	ByPaid   *big.Int       `json:"byPaid"` // at least
}

// Auctions count the bundles that ran after another one in the same auction.
type Auctions struct {
	Later  uint64 `json:"later"`
	Outbid uint64 `json:"outbid"` // those that paid more than one before them
}

func (n *Auctions) String() string {
	if n.Later == 0 {
		return "-"
	}
	return fmt.Sprintf("%d of %d", n.Outbid, n.Later)
}

// payment is what a bundle has bid by priority fees and plain transfers. How much gas a transaction
// has used is not in the ledger.
type payment struct {
	bundle      common.Hash
	least, most *big.Int
}

// auctions compares each bundle of the slot with the one before it that paid least. Those before the fills of a subblock
// and those after them are in two auctions.
func (a *auditor) auctions(r *ledger.Record, at func(subblock int) location) {
	for i, sub := range r.Subblocks {
		places, err := sub.Places()
		if err != nil {
			continue // subblock reports it
		}
		lowest := map[sequence.Place]*payment{}
		for j := sub.Decrypted(); j < len(sub.Steps); { // encrypted bundles have had their places before
			run := sequence.FirstBundle(sub.Steps[j:])
			place := places[j]
			j += len(run)
			if run[0].Bundle == (common.Hash{}) || isUnmarkedWalletTx(run) {
				continue
			}
			p := a.payment(r, run, sub.Protocol())
			if p == nil {
				continue
			}
			if before := lowest[place]; before != nil {
				a.compare(at(i), before, p)
			}
			if before := lowest[place]; before == nil || p.most.Cmp(before.most) < 0 {
				lowest[place] = p
			}
		}
	}
}

func (a *auditor) compare(at location, first, second *payment) {
	l := a.leader(&at.height)
	l.Auctions.Later++
	if second.least.Cmp(first.most) <= 0 {
		return
	}
	l.Auctions.Outbid++
	a.report.OutbidCount++
	if a.report.OutbidCount <= maxListed {
		a.report.Outbid = append(a.report.Outbid, Outbid{
			Slot: at.slot, Subblock: at.subblock, Leader: at.height.Leader, Name: at.height.Name,
			Bundle: first.bundle, Paid: first.most, By: second.bundle, ByPaid: second.least,
		})
	}
}

// payment adds up a bundle's steps; nil if the ledger does not have all its blocks, which have the base fees.
func (a *auditor) payment(r *ledger.Record, run []sequence.Step, version uint64) *payment {
	var least, most fees.Work
	payer := lastSender(run)
	_, led := sequence.Own(run)
	for i := range run {
		env := a.payloadOf(r, run[i].Chain)
		if env == nil {
			return nil
		}
		least.Chains = append(least.Chains, run[i].Chain)
		baseFee := (*uint256.Int)(&env.ExecutionPayload.BaseFeePerGas).ToBig()
		for j, raw := range run[i].Transactions {
			tx := new(types.Transaction)
			if tx.UnmarshalBinary(raw) != nil || tx.GasFeeCapIntCmp(baseFee) < 0 {
				return nil
			}
			sure, possible := fees.Declared(run[i].Chain, fees.Own, tx, params.TxGas, baseFee), fees.Declared(run[i].Chain, fees.Own, tx, tx.Gas(), baseFee)
			if to := tx.To(); to != nil && *to == env.ExecutionPayload.FeeRecipient {
				possible.Transfer = tx.Value()
				if !run[i].MayRevert {
					sure.Transfer = tx.Value()
				}
			}
			// A transaction of another account may be a public one, whose payment is no bid.
			if senderOf(tx) == payer && (i > 0 || j > 0 || run[0].Rebate() == 0 && !led) {
				least.Txs = append(least.Txs, sure)
			}
			most.Txs = append(most.Txs, possible)
		}
	}
	bid := func(w *fees.Work) *big.Int { return fees.BidOf(fees.Price(w, nil).Parts, version).Each }
	return &payment{bundle: run[0].Bundle, least: bid(&least), most: bid(&most)}
}

// lastSender is the sender of a bundle's last signed transaction.
func lastSender(run []sequence.Step) common.Address {
	for _, st := range slices.Backward(run) {
		tx := new(types.Transaction)
		if n := len(st.Transactions); n > 0 && !st.Relay && tx.UnmarshalBinary(st.Transactions[n-1]) == nil {
			return senderOf(tx)
		}
	}
	return common.Address{}
}

// senderOf is zero for an invalid signature.
func senderOf(tx *types.Transaction) common.Address {
	var signer types.Signer = types.HomesteadSigner{}
	if tx.ChainId().Sign() > 0 {
		signer = types.LatestSignerForChainID(tx.ChainId())
	}
	from, _ := types.Sender(signer, tx)
	return from
}

func (r *Report) writeOutbid(b *strings.Builder) {
	if len(r.Outbid) == 0 {
		return
	}
	fmt.Fprint(b, "\nbundles before others that paid more (without what contracts pay):\n")
	for _, o := range r.Outbid[:min(shown, len(r.Outbid))] {
		fmt.Fprintf(b, "slot %d, subblock %d, leader %s: %s paid %s wei at most, and %s after it %s or more\n", o.Slot, o.Subblock, cmp.Or(o.Name, o.Leader.Hex()), o.Bundle, o.Paid, o.By, o.ByPaid)
	}
	writeRest(b, r.OutbidCount)
}
