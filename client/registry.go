package client

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
)

var standingDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/standing/1"))

// Registry is the result of sharedseq_registry: how far the set follows its registry on L1.
type Registry struct {
	Address common.Address `json:"address"` // zero if the set has none
	// Entries is how many of the registry's entries the set has taken, Final how many this node has seen in a final L1 block.
	Entries hexutil.Uint64 `json:"entries"`
	Final   hexutil.Uint64 `json:"final"`
	// Seats are the operators that have a bond or are on their way out, ascending by address.
	Seats []Seat `json:"seats"`
	// Certified is the newest standing that has a certificate. It is nil for a height after the node starts.
	Certified *CertifiedStanding `json:"certified"`
	// Funds is nil until the node has read them from L1.
	Funds *Funds `json:"funds,omitempty"`
}

// Funds are the bonds and the pay in a registry, as of L1's newest block at the time of reading.
type Funds struct {
	ReadAt   hexutil.Uint64 `json:"readAt"` // in Unix seconds
	Pot      *hexutil.Big   `json:"pot"`    // the wei that the next distribution divides
	Accounts []Account      `json:"accounts"`
}

// The statuses of an account.
const (
	BondNone      = "none" // it has never had a bond
	BondActive    = "active"
	BondLeaving   = "leaving"
	BondWithdrawn = "withdrawn"
	BondSlashed   = "slashed"
	BondReplaced  = "replaced" // its bond has moved to other keys
)

// Account is an operator's bond and pay.
type Account struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Status  string         `json:"status"`
	// Holder gets the bond back, and the pay. It is the operator itself if that has never had a bond.
	Holder common.Address `json:"holder"`
	Bond   *hexutil.Big   `json:"bond"`
	// WithdrawableAt is in Unix seconds, and zero unless the operator is leaving.
	WithdrawableAt hexutil.Uint64 `json:"withdrawableAt"`
	// Owed is what the holder can claim, for all its operators together.
	Owed *hexutil.Big `json:"owed"`
}

// Seat is an operator as the registry names it.
type Seat struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Node    string         `json:"node"` // nodeID@host:port
	// Bonded is the power that its bond gives, Power the one that it has in the set.
	Bonded hexutil.Uint64 `json:"bonded"`
	Power  hexutil.Uint64 `json:"power"`
	// Waits says what keeps the two apart.
	Waits string `json:"waits,omitempty"`
}

// Standing is what a set tells its registry. The extension of each statement is its hash.
type Standing struct {
	Registry common.Address `json:"registry"`
	Entries  hexutil.Uint64 `json:"entries"` // that the set has taken
	Work     []Work         `json:"work"`    // ascending by address
}

// Work counts an operator's turns and votes, from a height on. Pay follows the points.
type Work struct {
	Address common.Address `json:"address"`
	Since   hexutil.Uint64 `json:"since"`
	Points  hexutil.Uint64 `json:"points"`
}

// CertifiedStanding is a standing with the certificate that covers it.
type CertifiedStanding struct {
	Certificate Certificate `json:"certificate"`
	Standing    Standing    `json:"standing"`
}

// Hash returns the extension of a statement with this standing.
func (s *Standing) Hash() common.Hash {
	list := tuple(s.work())
	return hashWords(standingDomain, addressWord(s.Registry), word(s.Entries), crypto.Keccak256Hash(list.data))
}

func (s *Standing) work() abiValue {
	var words []common.Hash
	for _, w := range s.Work {
		words = append(words, addressWord(w.Address), word(w.Since), word(w.Points))
	}
	return counted(len(s.Work), static(words...).data)
}

func (s *Standing) abi() abiValue { return tuple(static(word(s.Entries)), s.work()) }

func addressWord(a common.Address) common.Hash { return common.BytesToHash(a[:]) }

// standingType is the ABI type of the struct in Standings.sol.
const standingType = "(uint64,(address,uint64,uint64)[])"

// ConfirmExitCall returns the calldata of OperatorRegistry.confirmExit.
func (c *CertifiedStanding) ConfirmExitCall(operator common.Address) []byte {
	return calldata("confirmExit(address,"+certificateType+","+standingType+")", static(addressWord(operator)), c.Certificate.abi(), c.Standing.abi())
}

// DistributeCall returns the calldata of FeeDistributor.distribute.
func (c *CertifiedStanding) DistributeCall() []byte {
	return calldata("distribute("+certificateType+","+standingType+")", c.Certificate.abi(), c.Standing.abi())
}

// Registry returns how far the set follows its registry on L1.
func (c *Client) Registry(ctx context.Context) (*Registry, error) {
	return Call[Registry](ctx, c, "registry")
}
