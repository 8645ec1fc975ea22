package latency

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// notice is a subblock as a subscriber has got it. An intent's transactions are known only afterwards, and looked up in these.
type notice struct {
	at  time.Time
	txs []common.Hash
}

// maxNotices is more than the subblocks of oneTime.
const maxNotices = 1024

// agreedAt is when the operator told of a transaction.
func (p *place) agreedAt(tx common.Hash) (time.Time, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range slices.Backward(p.notices) {
		if slices.Contains(n.txs, tx) {
			return n.at, true
		}
	}
	return time.Time{}, false
}

// prepareIntents gives the senders deposits, and finds the intent that they all send: a write on the first chain, and one
// on the second. There is none on a single chain, or on chains that have not opted in.
func (m *measurement) prepareIntents(ctx context.Context) error {
	chains := m.d.Chains()
	if len(chains) < 2 || m.noIntents {
		return nil
	}
	in := &intent.Intent{User: common.Address{1}}
	for _, chain := range chains[:2] {
		in.Calls = append(in.Calls, devnet.MintToken(chain, 0, m.d.Genesis().TestToken, common.Address{1}, common.Big1).Call())
	}
	_, err := m.at[0].shared.PrepareIntent(ctx, in)
	if _, reverted := errors.AsType[*client.Reverted](err); reverted || client.ErrorCode(err) == client.CodeInvalidBundle {
		fmt.Fprintln(m.cfg.Out, "no intents are measured:", err)
		return nil
	}
	if err != nil {
		return err
	}
	in.Fee.Mul(in.Fee, big.NewInt(10)) // for the whole run, whatever prices do
	m.model = in

	deposits := m.d.NewBundle()
	for i := 0; i < 2*m.cfg.Senders; i += 2 {
		user, err := sender(i)
		if err != nil {
			return err
		}
		deposits.Tx(user, devnet.RouterDeposit(chains[0], user.Address, new(big.Int).Mul(in.Fee, big.NewInt(10_000))))
	}
	st, err := deposits.Run(ctx)
	if err != nil {
		return err
	}
	return devnet.CheckExecuted(st)
}

// intent sends the model for a user. As with a bundle, signing is not counted.
func (m *measurement) intent(ctx context.Context, at *place, user devnet.Account) error {
	in, now := *m.model, time.Now()
	in.User = user.Address
	in.Payer = user.Address
	in.Nonce = big.NewInt(now.UnixNano())
	in.Deadline = uint64(now.Add(oneTime).Unix())
	if err := in.Sign(user.Key); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*oneTime)
	defer cancel()
	from := time.Now()
	sent, err := at.shared.SendIntent(ctx, &in)
	if err != nil {
		return err
	}
	st, err := at.shared.WaitBundle(ctx, sent.BundleHash)
	if err != nil {
		return err
	}
	if err := devnet.CheckExecuted(st); err != nil {
		m.cfg.Log.Warn("Intent was not executed", "err", err)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.failedIntents++
		return nil
	}
	var agreed time.Time
	if err := devnet.WaitFor(ctx, "the subblock of an intent", func(context.Context) (ok bool, _ error) {
		agreed, ok = at.agreedAt(st.Items[0].TxHash)
		return ok, nil
	}); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intents = append(m.intents, agreed.Sub(from))
	return nil
}
