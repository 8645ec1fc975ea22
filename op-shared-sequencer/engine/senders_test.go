package engine_test

import (
	"math/big"
	"testing"

	"github.com/holiman/uint256"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/recovered"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func holoceneChain() *enginetest.Chain {
	chain := enginetest.NewChain(901, 2)
	c, r := chain.Genesis.Config, chain.Rollup
	c.PragueTime, c.OsakaTime, c.IsthmusTime, c.JovianTime, c.KarstTime, c.LagoonTime = nil, nil, nil, nil, nil, nil
	r.IsthmusTime, r.JovianTime, r.KarstTime, r.LagoonTime = nil, nil, nil, nil
	chain.Genesis.ExtraData = eip1559.EncodeOptimismExtraData(c, enginetest.GenesisTime, 250, 6, nil)
	return chain
}

func (r *rig) openHolocene() engine.Session {
	head := r.head()
	attrs := r.chain.Attributes(head)
	info, err := types.NewTx(&types.DepositTx{
		From: common.HexToAddress("0xdeaddeaddeaddeaddeaddeaddeaddeaddead0001"), To: &types.L1BlockAddr, Gas: 1_000_000, Value: new(big.Int),
		Data: append(common.CopyBytes(types.EcotoneL1AttributesSelector), make([]byte, 160)...),
	}).MarshalBinary()
	require.NoError(r.t, err)
	attrs.MinBaseFee, attrs.Transactions = nil, []eth.Data{info}
	s, err := r.e.Open(ctxFor(r.t), head.ID(), attrs)
	require.NoError(r.t, err)
	return s
}

// Only the fork's signer keeps a set-code transaction (EIP-7702) out of the blocks before Isthmus.
func TestKnownSenderDoesNotSkipTheForksSigner(t *testing.T) {
	t.Parallel()
	for i, f := range fronts {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, holoceneChain(), f.new)
			id, sender := r.chain.Genesis.Config.ChainID, r.chain.Accounts[0]
			auth, err := types.SignSetCode(sender.Key, types.SetCodeAuthorization{Address: enginetest.Echo, Nonce: 1})
			require.NoError(t, err)
			auths := []types.SetCodeAuthorization{auth}
			// The memory of senders is the process's, so each front has a transaction of its own.
			raw, err := types.MustSignNewTx(sender.Key, types.LatestSignerForChainID(id), &types.SetCodeTx{
				ChainID: uint256.MustFromBig(id), To: enginetest.Recipient(i), Gas: 200_000, GasFeeCap: uint256.NewInt(params.GWei), GasTipCap: uint256.NewInt(100),
				AuthList: auths,
			}).MarshalBinary()
			require.NoError(t, err)

			s := r.openHolocene()
			defer s.Discard(ctxFor(t))
			require.Error(t, r.execute(s, false, raw)[0].Err, "a voter that has not seen it")

			_, err = recovered.InPassing(id, enginetest.Decode(t, raw)) // as the gateway does with all that it is sent
			require.NoError(t, err)
			require.Error(t, r.execute(s, false, raw)[0].Err, "a voter whose gateway has seen it")

			ran, err := atonce.IncludeAll(ctxFor(t), s, atonce.Batch{Txs: []atonce.Tx{{Raw: raw, From: sender.Addr}}, Watch: want})
			require.NoError(t, err)
			assert.Empty(t, ran.Results, "a leader that names its sender")
			require.NoError(t, s.Rollback(ctxFor(t), engine.Savepoint(ran.Before)))

			probed := r.probe(s, engine.Call{From: sender.Addr, To: enginetest.Recipient(i), Gas: 200_000, AuthList: auths, User: true})
			assert.Error(t, probed.Err, "a search for remote calls")
		})
	}
}
