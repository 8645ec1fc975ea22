// Package daserver has the settings with which op-node and op-batcher use a chain's DA server, for init and devnets alike.
package daserver

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"time"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

// Timeout bounds a request. With upstream's default, one that is never answered stops derivation, or the batcher, for good.
const Timeout = time.Minute

// Setting is a flag of upstream's, without its dashes, and its value.
type Setting struct{ Flag, Value string }

// ForNode returns the flags of a chain's op-node.
func ForNode(server string) []Setting {
	return []Setting{{altda.EnabledFlagName, "true"}, {altda.DaServerAddressFlagName, server}, {altda.GetTimeoutFlagName, Timeout.String()}}
}

// ForBatcher returns the flags of a chain's op-batcher.
func ForBatcher(server string, chain *rollup.AltDAConfig) []Setting {
	return []Setting{
		{altda.EnabledFlagName, "true"},
		{altda.DaServerAddressFlagName, server},
		{altda.PutTimeoutFlagName, Timeout.String()},
		{altda.DaServiceFlagName, strconv.FormatBool(MakesCommitments(chain))},
	}
}

// MakesCommitments says whether the server does. Otherwise the batcher hashes its inputs. Derivation skips commitments of the other type.
func MakesCommitments(chain *rollup.AltDAConfig) bool {
	return chain.CommitmentType == altda.GenericCommitmentString
}

// IsURL says whether upstream's client can send requests to an address. Upstream's own check passes nearly any text.
func IsURL(server string) bool {
	u, err := url.Parse(server)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

// Ask reads a commitment that nobody has made, as derivation would. It returns nil if the server says that it has none such.
func Ask(ctx context.Context, server string) error {
	_, err := altda.NewDAClient(server, false, false).GetInput(ctx, altda.NewKeccak256Commitment(nil))
	if errors.Is(err, altda.ErrNotFound) {
		return nil
	}
	if err == nil {
		return errors.New("it has an answer for a commitment that does not exist")
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err // the URL may contain credentials
	}
	return err
}
