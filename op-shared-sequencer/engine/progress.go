package engine

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"
)

// progressEvery is how often a running fill is asked for its transactions. A light fill ends before the first question.
const progressEvery = 25 * time.Millisecond

// watchFill reports the transactions of the running fill, until stop has returned.
func (s *clientSession) watchFill(ctx context.Context, report func(txs [][]byte)) (stop func()) {
	ended, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(progressEvery)
		defer ticker.Stop()
		for reported := 0; ; {
			select {
			case <-ticker.C:
			case <-ended:
				return
			}
			txs, err := s.progress(ctx, reported)
			if err != nil { // an op-geth of an earlier release lacks the method; of other errors the fill tells
				return
			}
			if len(txs) > 0 {
				report(txs)
			}
			reported += len(txs)
		}
	}()
	return func() {
		close(ended)
		<-done
	}
}

func (s *clientSession) progress(ctx context.Context, from int) (txs [][]byte, _ error) {
	var list []byte
	if err := s.c.rpc.callLonger(ctx, 0, &list, "engine_sessionProgress", s.id, hexutil.Uint64(from)); err != nil {
		return nil, err
	}
	err := rlp.DecodeBytes(list, &txs)
	return txs, err
}
