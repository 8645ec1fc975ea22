package preflight

import (
	"context"
	"errors"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// feeCaps finds the gateways that refuse fees which their clients take. No method tells a client's cap, so it gets a transaction
// just above the gateway's. That can never run: its sender is new, and has no ether.
func (c *checker) feeCaps(ctx context.Context, s *config.SharedSequencer) {
	for _, id := range c.answering {
		if s.FeeCap == 0 || s.Gateway[id] == "" {
			continue
		}
		switch refusal := c.offerFee(ctx, s.Gateway[id], id, s.FeeCap*1.001).Error(); {
		case strings.Contains(refusal, "exceeds the configured cap"):
			c.fine("chain %s: its gateway takes all fees that its client takes", id)
		case strings.Contains(refusal, core.ErrInsufficientFunds.Error()):
			c.warn("chain %s: its client takes fees above %g ether, which its gateway refuses for remote transactions: set --%s to the client's --rpc.txfeecap",
				id, s.FeeCap, flags.GatewayFeeCap.Name)
		default:
			c.unchecked("whether the client of chain %s takes higher fees than its gateway (%s): compare its --rpc.txfeecap with --%s", id, refusal, flags.GatewayFeeCap.Name)
		}
	}
}

// offerFee returns why a client refuses a transaction that offers so much ether for its gas.
func (c *checker) offerFee(ctx context.Context, url string, chain sequence.ChainID, ether float64) error {
	key, err := crypto.GenerateKey()
	if err != nil {
		return err
	}
	price, _ := new(big.Float).Mul(big.NewFloat(ether), big.NewFloat(params.Ether/float64(params.TxGas))).Int(nil)
	tx, err := types.SignNewTx(key, types.LatestSignerForChainID(chain.ID().ToBig()), &types.DynamicFeeTx{
		To: new(common.Address), Gas: params.TxGas, GasTipCap: price, GasFeeCap: price,
	})
	if err != nil {
		return err
	}
	raw, err := tx.MarshalBinary()
	if err != nil {
		return err
	}
	client, err := gateway.Dial(url)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	if err := client.CallContext(ctx, nil, "eth_sendRawTransaction", hexutil.Bytes(raw)); err != nil {
		return err
	}
	return errors.New("it has taken a transaction without funds")
}
