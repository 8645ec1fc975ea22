package local

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Open starts a block on parent and runs the forced transactions of attrs.
func Open(ctx context.Context, host Host, m *miner.Miner, cfg *params.ChainConfig, parent common.Hash, attrs *eth.PayloadAttributes) (*Session, error) {
	args, err := buildArgs(parent, attrs, cfg)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", engine.ErrInvalidAttributes, err)
	}
	ms, forced, err := m.OpenSession(ctx, args)
	if err != nil {
		return nil, Kind(err)
	}
	status, err := ms.Status()
	if err != nil {
		ms.Discard()
		return nil, Kind(err)
	}
	s := &Session{
		Miner: ms,
		host:  host,
		header: engine.Header{
			Number:   status.Number,
			Time:     status.Timestamp,
			GasLimit: status.GasLimit,
			BaseFee:  status.BaseFee,
			Extra:    status.Extra,
		},
	}
	raw := make([][]byte, len(attrs.Transactions))
	for i, tx := range attrs.Transactions {
		raw[i] = tx
	}
	s.forced = toResults(forced, raw)
	if host, ok := host.(batchHost); ok {
		host.ServeBatches(s.includeAll)
	}
	return s, nil
}

// buildArgs converts attributes, after the checks that engine_forkchoiceUpdated makes.
func buildArgs(parent common.Hash, a *eth.PayloadAttributes, cfg *params.ChainConfig) (*miner.BuildPayloadArgs, error) {
	if a == nil {
		return nil, errors.New("none given")
	}
	ts := uint64(a.Timestamp)
	switch {
	case a.GasLimit == nil:
		return nil, errors.New("gas limit is missing")
	case cfg.IsCanyon(ts) && (a.Withdrawals == nil || len(*a.Withdrawals) != 0):
		return nil, errors.New("withdrawals have to be the empty list since Canyon")
	case cfg.IsEcotone(ts) && a.ParentBeaconBlockRoot == nil:
		return nil, errors.New("parent beacon block root is missing, required since Ecotone")
	case cfg.IsHolocene(ts) != (a.EIP1559Params != nil):
		return nil, errors.New("EIP-1559 parameters are required since Holocene, and must be absent before")
	case cfg.IsJovian(ts) != (a.MinBaseFee != nil):
		return nil, errors.New("minimum base fee is required since Jovian, and must be absent before")
	}
	gasLimit := uint64(*a.GasLimit)
	args := &miner.BuildPayloadArgs{
		Parent:       parent,
		Timestamp:    ts,
		FeeRecipient: a.SuggestedFeeRecipient,
		Random:       common.Hash(a.PrevRandao),
		BeaconRoot:   a.ParentBeaconBlockRoot,
		NoTxPool:     a.NoTxPool,
		GasLimit:     &gasLimit,
		MinBaseFee:   a.MinBaseFee,
	}
	if a.Withdrawals != nil {
		args.Withdrawals = *a.Withdrawals
	}
	if a.EIP1559Params != nil {
		args.EIP1559Params = a.EIP1559Params[:]
		if err := eip1559.ValidateHolocene1559Params(args.EIP1559Params); err != nil {
			return nil, err
		}
	}
	for i, raw := range a.Transactions {
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(raw); err != nil {
			return nil, fmt.Errorf("transaction %d: %w", i, err)
		}
		args.Transactions = append(args.Transactions, tx)
	}
	return args, nil
}

// Kind wraps an error of op-geth in the one of package engine that it means to a caller.
func Kind(err error) error {
	is := func(target error) bool { return errors.Is(err, target) }
	_, forced := errors.AsType[*miner.ForcedTxError](err)
	switch {
	case err == nil:
		return nil
	case is(engine.ErrUnavailable): // the state is read from a client
		return err
	case is(miner.ErrParentStateUnavailable) || is(consensus.ErrPrunedAncestor):
		return fmt.Errorf("%w: %w", engine.ErrParentState, err)
	case forced || is(miner.ErrSessionAttributes):
		return fmt.Errorf("%w: %w", engine.ErrInvalidAttributes, err)
	case is(miner.ErrUnknownParent) || is(consensus.ErrUnknownAncestor):
		return fmt.Errorf("%w: %w", engine.ErrUnknownParent, err)
	case is(miner.ErrSessionClosed):
		return fmt.Errorf("%w: %w", engine.ErrSessionClosed, err)
	case is(miner.ErrCondition):
		return fmt.Errorf("%w: %w", engine.ErrCondition, err)
	case is(miner.ErrPoolBehind):
		return fmt.Errorf("%w: %w", engine.ErrPoolBehind, err)
	}
	return err
}
