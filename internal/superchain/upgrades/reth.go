package upgrades

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"golang.org/x/mod/semver"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
)

// rethMinimums are the releases of op-reth that a chain needs, ascending. docs/engines.md has the same table.
//
// Up to v2.4.0, op-reth reports the version of the reth that it is built on, which is v2.3.0 at most. So Karst's minimum,
// v2.3.3, cannot be told from its neighbours. It needs no row, as all of them are below the first.
var rethMinimums = []struct {
	release string
	from    func(Client) *uint64 // the timestamp from which the chain needs it, if ever
	lack    string               // of earlier releases
}{
	{"v2.4.3", always, "lets a batcher mint ether with a forged deposit"},
	{"v2.8.1", always, "can accept a wrong state root"},
	{"v2.9.0", ifGossiping, "gives its mempool to any peer that connects"},
	{"v2.10.0", lagoonTime, "cannot follow Lagoon"},
}

func always(Client) *uint64       { return new(uint64) }
func lagoonTime(c Client) *uint64 { return c.Chain.LagoonTime }

func ifGossiping(c Client) *uint64 {
	if !c.Gossips {
		return nil
	}
	return always(c)
}

// ErrNoRelease is the answer of an op-reth that was built without a release's version.
var ErrNoRelease = errors.New("its op-reth names no release")

// Client is an execution client of a chain.
type Client struct {
	Second  bool // it only judges the blocks of another client
	Gossips bool // it shares its mempool with other operators
	Chain   *rollup.Config
	Engine  Endpoint // its Engine API
}

func (c Client) String() string { return fmt.Sprintf("chain %s's %s", c.Chain.L2ChainID, c.role()) }

func (c Client) role() string {
	if c.Second {
		return "second client"
	}
	return "client"
}

// OfRelease finds an op-reth that is too old for its chain. After an error that is unknown. Other programs have no risks.
func (c Client) OfRelease(ctx context.Context) ([]Risk, error) {
	var programs []engine.ClientVersionV1
	if err := c.Engine.Call(ctx, &programs, "engine_getClientVersionV1", reth.Introduction()); err != nil {
		return nil, err
	}
	if len(programs) == 0 {
		return nil, errors.New("engine_getClientVersionV1: the answer is empty")
	}
	var risks []Risk
	for _, p := range programs { // a multiplexer names each of its clients
		if !strings.EqualFold(p.Name, "op-reth") {
			continue
		}
		release, ok := rethRelease(p.Version)
		if !ok {
			return nil, fmt.Errorf("%w, but %q", ErrNoRelease, p.Version)
		}
		risks = append(risks, c.ofReth(release)...)
	}
	return risks, nil
}

func (c Client) ofReth(release string) []Risk {
	var lacks []string
	var needed string
	first := Never
	for _, minimum := range rethMinimums {
		if from := minimum.from(c); from != nil && semver.Compare(release, minimum.release) < 0 {
			lacks = append(lacks, minimum.lack)
			needed = minimum.release
			first = min(first, *from)
		}
	}
	if needed == "" {
		return nil
	}
	level := Certain
	if c.Second {
		level = Unfit
	}
	return []Risk{Riskf(level, c.Chain.L2ChainID, "its %s is op-reth %s, which %s: upgrade it to %s or later",
		c.role(), release, strings.Join(lacks, ", and "), needed).from(first)}
}

// rethRelease reads what op-reth's build was given as GIT_VERSION. Without that it reports 0.0.0, whatever its sources are.
func rethRelease(reported string) (release string, ok bool) {
	release = "v" + strings.TrimPrefix(strings.TrimPrefix(reported, "op-reth/"), "v")
	release = strings.TrimSuffix(release, semver.Build(release))
	complete := semver.Canonical(release) == release
	return release, complete && semver.Major(release) != "v0"
}
