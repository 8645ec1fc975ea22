package system

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// encrypted: one of four operators tries to front-run, all restart with a bundle on its way, and the key follows a change of power.
func encrypted(s *scenario, p *plot) {
	s.awaitKey(1)
	s.step("command line", encryptedByHand)
	s.step("fails", encryptedFails)
	s.step("front-running", func(s *scenario) { frontRunning(s, p) })
	s.step("new key", newKey)
	s.step("restart", restartsWithEnvelope)
	s.step("audit", encryptedAudited)
}

// awaitKey waits until all operators have their parts of a key, of an epoch or a later one.
func (s *scenario) awaitKey(epoch hexutil.Uint64) (key *client.EncryptionKey) {
	s.until("the key", func(ctx context.Context) (_ bool, err error) {
		key, err = s.sequencer().EncryptionKey(ctx)
		return err == nil && key.Epoch >= epoch && len(key.Holders) == len(s.Operators()), nil
	})
	s.awaitSlots(2)
	return key
}

// awaitHolders waits until so many operators have their parts of a key.
func (s *scenario) awaitHolders(n int) {
	s.until(fmt.Sprint(n, " operators to have their parts of a key"), func(ctx context.Context) (bool, error) {
		key, err := s.sequencer().EncryptionKey(ctx)
		return err == nil && len(key.Holders) == n, err
	})
}

// decrypted checks that a bundle was listed in an envelope, and then executed.
func (s *scenario) decrypted(st *rpc.BundleStatus) {
	s.t.Helper()
	s.whole(st)
	require.NotNil(s.t, st.Encrypted.Listed)
	require.NotNil(s.t, st.Encrypted.Shared)
}

func encryptedByHand(s *scenario) {
	b, _ := s.bridge(s.user(0), chainA, chainB)
	bundle := s.bundleJSON(b)
	send := func(sender devnet.Account) []string {
		return []string{"bundle", "send", "--encrypted", "--wait", "--sender-key-file", s.saveKey(sender.Key), "--rpc", s.SharedSequencerURL(), "--compare-key", s.Operator(1).SharedSequencerURL()}
	}
	_, code := s.cli(bundle, send(s.fresh())...)
	require.Equal(s.t, commands.ExitFailed, code, "its sender owns nothing")
	var st rpc.BundleStatus
	require.Equal(s.t, commands.ExitOK, s.cliJSON(&st, bundle, send(s.user(1))...))
	s.decrypted(&st)
}

func encryptedFails(s *scenario) {
	b, fresh := s.spoilt(s.user(2), chainA, chainB)
	st := s.run(b.Encrypted(s.user(2)))
	require.Equal(s.t, bundlepool.Failed, st.State)
	require.Regexp(s.t, "reverted|has not checked", st.Failure.Reason)
	require.Zero(s.t, s.wei(chainB, fresh.Address).Sign())
}

// plot is what the liar tries.
type plot struct {
	// deaf: it gives no shares, and acts as if it had none.
	deaf atomic.Bool
	// listed: the newest agreed subblock has listed an envelope.
	listed atomic.Bool
	// ahead is put before decrypted bundles, by a deaf liar also after a listing, and with always before everything.
	always   atomic.Bool
	ahead    atomic.Pointer[sequence.Bundle]
	refusals sync.Map // the errors of the others
}

// options is for Config.OperatorOptions.
func (p *plot) options(operator int, o *service.Options) {
	o.Machine = func(m rotation.Machine) rotation.Machine { return &plottingMachine{m, p, operator == liar} }
	if operator == liar {
		o.Lane = func(l cometbft.Lane) cometbft.Lane { return &plottingLane{l.(*lane.Lane), p} }
	}
}

func (p *plot) refused(reason string) (found bool) {
	for text := range p.refusals.Range {
		found = found || strings.Contains(text.(string), reason)
	}
	return found
}

type plottingLane struct {
	*lane.Lane
	plot *plot
}

func (l *plottingLane) Shares() []byte {
	if l.plot.deaf.Load() {
		return nil
	}
	return l.Lane.Shares()
}

func (l *plottingLane) TakeShares(data []byte) error {
	if l.plot.deaf.Load() {
		return lane.ErrStale
	}
	return l.Lane.TakeShares(data)
}

func (l *plottingLane) Heard(operator common.Address, wanted bool, data []byte) {
	if !l.plot.deaf.Load() {
		l.Lane.Heard(operator, wanted, data)
	}
}

func (l *plottingLane) Vote() (bool, []byte) {
	if l.plot.deaf.Load() {
		return false, nil
	}
	return l.Lane.Vote()
}

type plottingMachine struct {
	rotation.Machine
	plot *plot
	lies bool
}

func (m *plottingMachine) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	if m.lies {
		m.plot.listed.Store(sub.Lane != nil && len(sub.Lane.Listed) > 0)
	}
	return m.Machine.Commit(ctx, sub, agreement)
}

func (m *plottingMachine) Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error) {
	sub, err := m.Machine.Propose(ctx, ready)
	b := m.plot.ahead.Load()
	if err != nil || !m.lies || b == nil {
		return sub, err
	}
	// It lies only where that is tested. Otherwise its turns would be shortened, and it would hardly lead any more.
	if held := m.plot.deaf.Load() && m.plot.listed.Load(); !held && sub.Decrypted() == 0 && !m.plot.always.Load() {
		return sub, nil
	}
	lie := *sub
	lie.Steps = append([]sequence.Step{{Chain: chainA, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{b.Items[0].Transaction}}}, sub.Steps...)
	sequence.SetKind(lie.Steps[:1], sequence.BundleStep, sub.Protocol())
	return &lie, nil
}

func (m *plottingMachine) Verify(ctx context.Context, sub *sequence.Subblock) error {
	err := m.Machine.Verify(ctx, sub)
	if !m.lies && err != nil {
		m.plot.refusals.Store(err.Error(), true)
	}
	return err
}

// frontRunning sends bundles until the liar has had to open one. It is refused, and the next leader runs the bundle.
// Then it tries to run half of a marked bundle.
func frontRunning(s *scenario, p *plot) {
	s.load(10)
	until := func(refusal string) {
		for !p.refused(refusal) {
			s.until("the liar to lead the height after the next", func(ctx context.Context) (bool, error) {
				turns, err := s.sequencer().LeaderSchedule(ctx, 3)
				return err == nil && turns[1].Leader == s.Operator(liar).Address(), err
			})
			b, _ := s.bridge(s.user(3), chainA, chainB)
			s.decrypted(s.run(b.Encrypted(s.user(3))))
		}
	}
	args, hashes, err := s.NewBundle().Tx(s.user(9), devnet.Transfer(chainA, 0, common.Address{1}, common.Big1)).Sign(s.ctx)
	require.NoError(s.t, err)
	p.ahead.Store(&sequence.Bundle{Expiry: sequence.Slot(s.slotNow() + 500), Items: []sequence.BundleItem{{Chain: chainA, Transaction: args.Items[0].Tx}}})
	until("something else is in the place")
	p.deaf.Store(true)
	until("holds its chains")
	p.deaf.Store(false)
	p.always.Store(true)
	require.False(s.t, s.included(chainA, hashes[0]))

	expiry := s.slotNow() + 500
	trade := client.BundleArgs{ExpirySlot: (*hexutil.Uint64)(&expiry)}
	for _, chain := range []uint64{chainA, chainB} {
		trade.Items = append(trade.Items, client.Unsigned(chain, s.signed(s.user(9), devnet.Transfer(chain, 0, common.Address{1}, common.Big1)), client.KeySigner(s.user(9).Key)))
	}
	_, err = trade.Sign(client.MarkOptions{})
	require.NoError(s.t, err)
	p.ahead.Store(&sequence.Bundle{Expiry: sequence.Slot(expiry), Items: []sequence.BundleItem{{Chain: chainA, Transaction: trade.Items[0].Tx}}})
	s.until("the marked transaction to be refused", func(context.Context) (bool, error) { return p.refused("marked for another bundle"), nil })
	p.ahead.Store(nil)
	s.sameChains()
}

// newKey: other powers make another key. The old one serves for its grace.
func newKey(s *scenario) {
	old := s.awaitKey(1)
	s.submit(operators.Change{Kind: operators.SetPower, Operator: operators.Operator{Address: s.Operator(0).Address(), Power: 2}})
	key := s.awaitKey(old.Epoch + 1)
	require.Error(s.t, key.Compare(old))
	require.Equal(s.t, []hexutil.Uint64{2, 4, 3, 5}, []hexutil.Uint64{old.Threshold, old.Parts, key.Threshold, key.Parts})

	b, _ := s.bridge(s.user(4), chainA, chainB)
	old.TrustOperator()
	sealed, err := rpc.Encrypt(old, s.args(b), s.user(4).Key, 0)
	require.NoError(s.t, err)
	sent, err := s.sequencer().SendEncryptedBundle(s.ctx, sealed)
	require.NoError(s.t, err)
	s.decrypted(s.awaitBundle(sent.BundleHash))

	s.submit(operators.Change{Kind: operators.SetPower, Operator: operators.Operator{Address: s.Operator(0).Address(), Power: 1}})
	require.Equal(s.t, old.Parts, s.awaitKey(key.Epoch+1).Parts)
}

func restartsWithEnvelope(s *scenario) {
	b, _ := s.bridge(s.user(5), chainA, chainB)
	hash, err := b.Encrypted(s.user(5)).Send(s.ctx)
	require.NoError(s.t, err)
	s.until("it to be listed", func(ctx context.Context) (bool, error) {
		st, err := s.sequencer().BundleStatus(ctx, hash)
		return err == nil && st.Encrypted.Listed != nil, err
	})
	for _, o := range s.Operators() {
		require.NoError(s.t, o.StopNode(s.ctx))
	}
	for _, o := range s.Operators() {
		require.NoError(s.t, o.StartNode(s.ctx))
	}
	s.whole(s.awaitBundle(hash))
}

func encryptedAudited(s *scenario) {
	var r audit.Report
	o := s.Operator(0)
	require.Equal(s.t, commands.ExitOK, s.cliJSON(&r, "", "audit", "--data-dir", o.SequencerDir(), "--operators", o.OperatorsFile()), "%+v", r.Violations)
	require.Zero(s.t, r.Encrypted.Unchecked)
	results := map[lane.EventKind]int{}
	for _, e := range r.Encrypted.Bundles {
		results[e.Result]++
		require.GreaterOrEqual(s.t, len(e.SharedBy), 2)
	}
	require.Equal(s.t, map[lane.EventKind]int{lane.Failed: 1, lane.Ran: len(r.Encrypted.Bundles) - 1}, results)
	text, _ := s.cli("", "audit", "--data-dir", o.SequencerDir())
	require.Contains(s.t, text, fmt.Sprintf("of which %d were overtaken", r.Encrypted.Overtaken))
}
