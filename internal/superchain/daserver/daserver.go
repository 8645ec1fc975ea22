// Package daserver has the settings with which op-node and op-batcher use a chain's DA server, for init and devnets alike.
package daserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
)

// Timeout bounds a request. With upstream's default, one that is never answered stops derivation, or the batcher, for good.
const Timeout = time.Minute

// dispersalTimeout bounds a put at a server that makes the commitment, and so first waits for its DA layer. A batcher that gave
// up earlier would pay for each batch again and again, and post none. EigenDA's proxy waits longest, 30 minutes by default.
const dispersalTimeout = 35 * time.Minute

// Setting is a flag of upstream's, without its dashes, and its value.
type Setting struct{ Flag, Value string }

// ForNode returns the flags of a chain's op-node.
func ForNode(server string) []Setting {
	return []Setting{{altda.EnabledFlagName, "true"}, {altda.DaServerAddressFlagName, server}, {altda.GetTimeoutFlagName, Timeout.String()}}
}

// ForBatcher returns the flags of a chain's op-batcher.
func ForBatcher(server string, chain *rollup.AltDAConfig) []Setting {
	put := Timeout
	if MakesCommitments(chain) {
		put = dispersalTimeout
	}
	return []Setting{
		{altda.EnabledFlagName, "true"},
		{altda.DaServerAddressFlagName, server},
		{altda.PutTimeoutFlagName, put.String()},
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

// Ask reads a Keccak commitment that nobody has made. It returns nil if the answer is that of a healthy server of the chain.
//
// Each DA layer has its own form of generic commitments, so none could be made up that every server takes.
func Ask(ctx context.Context, server string, chain *rollup.AltDAConfig) error {
	status, err := get(ctx, fmt.Sprintf("%s/get/0x%x", server, altda.NewKeccak256Commitment(nil).Encode()))
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err // the URL may contain credentials
	}
	// Celestia's, EigenDA's and Avail's servers answer so to a commitment that is not of their form.
	refusesForm := status == http.StatusBadRequest || status == http.StatusInternalServerError
	switch {
	case err != nil:
		return err
	case status == http.StatusNotFound, refusesForm && MakesCommitments(chain):
		return nil
	case status == http.StatusOK:
		return errors.New("it has an answer for a commitment that does not exist")
	}
	return fmt.Errorf("HTTP status %d", status)
}

func get(ctx context.Context, address string) (status int, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return response.StatusCode, nil
}
