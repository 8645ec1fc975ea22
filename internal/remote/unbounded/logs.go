package unbounded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

const (
	// maxLogsSize bounds the JSON of several blocks' logs, as our op-geth does.
	maxLogsSize = 10 << 20
	// partGas bounds the gas of the blocks that the client searches at a time. It pays for 13 MB of logs.
	partGas = 15_000_000
	// maxParts bounds the requests for one search.
	maxParts = 256
	// historyBlocks is how many blocks clients put into one answer to eth_feeHistory.
	historyBlocks = 1024

	// tooManyResults is op-reth's phrase, which Ponder and Subsquid know.
	tooManyResults = "query exceeds max results"
	// tryRange is Infura's, which those two and graph-node know.
	tryRange = "Try with this block range [%#x, %#x]"
)

// query has the criteria of a search for logs.
type query struct {
	Hash    *common.Hash         `json:"blockHash,omitempty"`
	From    *gethrpc.BlockNumber `json:"fromBlock,omitempty"`
	To      *gethrpc.BlockNumber `json:"toBlock,omitempty"`
	Address json.RawMessage      `json:"address,omitempty"`
	Topics  json.RawMessage      `json:"topics,omitempty"`
}

// OneBlock says that the criteria can be read, and name a single block. Its logs have no limit, as nobody could ask for less.
func OneBlock(criteria json.RawMessage) bool {
	var c query
	if json.Unmarshal(criteria, &c) != nil {
		return false
	}
	return orLatest(c.From) == orLatest(c.To)
}

func orLatest(number *gethrpc.BlockNumber) gethrpc.BlockNumber {
	if number == nil {
		return gethrpc.LatestBlockNumber
	}
	return *number
}

type header struct {
	Number, GasLimit hexutil.Uint64
	Hash             common.Hash
}

// search gathers the logs of a range of blocks.
type search struct {
	ask      Ask
	criteria query
	first    uint64
	parts    int
	found    []byte // separated by commas
}

// SearchInParts is eth_getLogs. Logs cost gas, so it has the client search only blocks with little gas at a time. It refuses a range
// with too many logs or parts, and names one that would do.
func SearchInParts(ctx context.Context, ask Ask, criteria json.RawMessage) (json.RawMessage, error) {
	s := &search{ask: ask}
	if err := json.Unmarshal(criteria, &s.criteria); err != nil {
		return nil, invalid("invalid argument 0: %v", err)
	}
	first, err := s.header(ctx, orLatest(s.criteria.From))
	if err != nil {
		return nil, err
	}
	last, err := s.header(ctx, orLatest(s.criteria.To))
	if err != nil {
		return nil, err
	}
	if first.Number > last.Number {
		return nil, invalid("invalid block range params")
	}
	s.first = uint64(first.Number)
	if err := s.searchUpTo(ctx, uint64(last.Number), max(first.GasLimit, last.GasLimit)); err != nil {
		return nil, err
	}
	now, err := s.header(ctx, gethrpc.BlockNumber(last.Number))
	if err != nil {
		return nil, err
	}
	if now.Hash != last.Hash { // the parts may be of different chains
		return nil, &client.Error{Code: client.CodeBusy, Message: "busy: a reorg has replaced blocks during the search; try again"}
	}
	return fmt.Appendf(nil, "[%s]", s.found), nil
}

// header fails in op-geth's words.
func (s *search) header(ctx context.Context, number gethrpc.BlockNumber) (h *header, _ error) {
	if number == gethrpc.PendingBlockNumber {
		return nil, invalid("pending logs are not supported")
	}
	if err := s.ask(ctx, &h, "eth_getBlockByNumber", number, false); err != nil {
		return nil, err
	}
	if h == nil {
		return nil, invalid("block range extends beyond current head block")
	}
	return h, nil
}

func (s *search) searchUpTo(ctx context.Context, last uint64, gasLimit hexutil.Uint64) error {
	for next := s.first; next <= last; {
		count := min(last-next+1, historyBlocks)
		var history struct{ GasUsedRatio []float64 }
		if err := s.ask(ctx, &history, "eth_feeHistory", hexutil.Uint64(count), hexutil.Uint64(next+count-1), []float64{}); err != nil {
			return err
		}
		if uint64(len(history.GasUsedRatio)) != count {
			return s.tooWide("the client has no fee history of so many blocks", next+count/2)
		}
		for ratios := history.GasUsedRatio; len(ratios) > 0; {
			blocks := partOf(ratios, partGas/float64(gasLimit))
			if err := s.searchPart(ctx, next, next+blocks-1); err != nil {
				return err
			}
			next, ratios = next+blocks, ratios[blocks:]
		}
	}
	return nil
}

// partOf says how many of the first blocks are together at most so full. That is at least one.
func partOf(ratios []float64, most float64) (blocks uint64) {
	sum := ratios[0]
	for _, ratio := range ratios[1:] {
		if sum += ratio; sum > most {
			break
		}
		blocks++
	}
	return 1 + blocks
}

func (s *search) searchPart(ctx context.Context, first, last uint64) error {
	s.parts++
	if s.parts > maxParts {
		return s.tooWide("this node's client cannot safely search so many blocks", first)
	}
	part := s.criteria
	part.From, part.To = new(gethrpc.BlockNumber(first)), new(gethrpc.BlockNumber(last))
	var logs []json.RawMessage
	err := s.ask(ctx, &logs, "eth_getLogs", part)
	if err != nil && strings.Contains(err.Error(), tooManyResults) {
		return s.tooLarge(first)
	}
	if err != nil {
		return err
	}
	for _, log := range logs {
		if len(s.found)+len(log) > maxLogsSize {
			var at struct{ BlockNumber hexutil.Uint64 }
			_ = json.Unmarshal(log, &at) // without a number, the first block is suggested
			return s.tooLarge(uint64(at.BlockNumber))
		}
		if len(s.found) > 0 {
			s.found = append(s.found, ',')
		}
		s.found = append(s.found, log...)
	}
	return nil
}

func (s *search) tooLarge(at uint64) error {
	return s.tooWide(fmt.Sprintf("the logs have more than %d MiB", maxLogsSize>>20), at)
}

// tooWide suggests the blocks before the one at which the search has stopped, or else the first alone.
func (s *search) tooWide(why string, at uint64) error {
	return invalid("%s: %s. "+tryRange, tooManyResults, why, s.first, max(at, s.first+1)-1)
}

var rethsRange = regexp.MustCompile(`^` + tooManyResults + ` \d+, retry with the range (\d+)-(\d+)$`)

// ExplainRange repeats the range that op-reth suggests, in the words that graph-node knows. Other errors stay as they are.
func ExplainRange(err error) error {
	refusal, ok := errors.AsType[*gethrpc.JsonError](err)
	if !ok {
		return err
	}
	suggested := rethsRange.FindStringSubmatch(refusal.Message)
	if suggested == nil {
		return err
	}
	first, _ := strconv.ParseUint(suggested[1], 10, 64) // they are digits
	last, _ := strconv.ParseUint(suggested[2], 10, 64)
	return &client.Error{Code: refusal.Code, Message: fmt.Sprintf("%s. "+tryRange, refusal.Message, first, last)}
}
