package stake

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	// The terms are a static tuple, which is encoded as its members are.
	funcConstructor = w3.MustNewFunc("constructor(address,address,uint128,uint32,uint32,uint32,uint32)", "")
	funcSetAllowed  = w3.MustNewFunc("setAllowed(address,bool)", "")
	funcOpen        = w3.MustNewFunc("open()", "")
	funcListChain   = w3.MustNewFunc("listChain(uint64,address)", "")
	funcSetChain    = w3.MustNewFunc("setChain(uint64,bool)", "")
	funcJoin        = w3.MustNewFunc("join(address,bytes32,string,string,bytes)", "")
	funcUpdate      = w3.MustNewFunc("update(address,string)", "")
	funcLeave       = w3.MustNewFunc("leave(address)", "")
	funcWithdraw    = w3.MustNewFunc("withdraw(address,address)", "")
	funcClaim       = w3.MustNewFunc("claim(address)", "")
	funcClaimTo     = w3.MustNewFunc("claimTo(address)", "")
	funcCreateShare = w3.MustNewFunc("createShare(address,uint16)", "address")
	funcMoveChain   = w3.MustNewFunc("moveChain(uint64,address)", "")
	funcRevoke      = w3.MustNewFunc("revokeConsent(address)", "")
	funcReplace     = w3.MustNewFunc("replace(address,address,bytes32,string,bytes)", "")
	funcNewVerifier = w3.MustNewFunc("constructor(address,uint64,bytes32,uint64)", "")

	consentDomain = crypto.Keccak256([]byte("op-shared-sequencer/consent/1"))
)

// encode panics, as only a mistake in this package gives a function other types than it takes.
func encode(f *w3.Func, args ...any) []byte {
	data, err := f.EncodeArgs(args...)
	if err != nil {
		panic(fmt.Errorf("%s: %w", f.Signature, err))
	}
	return data
}

func (c Contract) call(data []byte, format string, args ...any) transact.Call {
	return transact.Call{What: fmt.Sprintf(format, args...), To: c.Address, Data: data}
}

// RegistryArgs returns the arguments of the constructor of OperatorRegistry.
func RegistryArgs(owner, verifier common.Address, t Terms) []byte {
	return encode(funcConstructor, owner, verifier, t.BondPerPower.ToInt(), t.MaxPower, t.UnbondingDelay, t.ExitTimeout, t.PayPeriod)[4:]
}

// VerifierArgs returns the arguments of the constructor of a CertificateVerifierV2 that begins with a certificate.
func VerifierArgs(registry common.Address, c *client.Certificate) []byte {
	return encode(funcNewVerifier, registry, uint64(c.Signers.Epoch), c.Signers.Hash(), uint64(c.Statement.Height))[4:]
}

// Consent lets a holder post a bond for an operator. It has no secrets, and only that holder can use it.
type Consent struct {
	L1ChainID    uint64         `json:"l1ChainId"`
	Registry     common.Address `json:"registry"`
	Holder       common.Address `json:"holder"`
	Operator     common.Address `json:"operator"`
	ConsensusKey common.Hash    `json:"consensusKey"`
	Name         string         `json:"name"`
	Node         string         `json:"node"`
	Signature    hexutil.Bytes  `json:"signature"`
}

// Sign sets the operator and its signature. It does not ask L1 for the digest: a node could answer with that of a
// statement, and have the operator slashed.
func (c *Consent) Sign(key keys.Key) error {
	chain := common.BigToHash(new(big.Int).SetUint64(c.L1ChainID))
	signature, err := key.Sign(slices.Concat(consentDomain, chain[:], common.LeftPadBytes(c.Registry[:], 32), common.LeftPadBytes(c.Holder[:], 32)))
	if err != nil {
		return err
	}
	signature[crypto.RecoveryIDOffset] += 27
	c.Operator = key.Address()
	c.Signature = signature
	return nil
}

// SetAllowed lets an operator join, or no longer.
func (r *Registry) SetAllowed(operator common.Address, allowed bool) transact.Call {
	verb := map[bool]string{true: "allow", false: "disallow"}[allowed]
	return r.call(encode(funcSetAllowed, operator, allowed), "%s operator %s", verb, operator)
}

// OpenToAll lets anybody join.
func (r *Registry) OpenToAll() transact.Call {
	return r.call(encode(funcOpen), "open the registry to anybody")
}

// ListChain names a chain's SystemConfig.
func (r *Registry) ListChain(chain uint64, config common.Address) transact.Call {
	return r.call(encode(funcListChain, chain, config), "list chain %d with SystemConfig %s", chain, config)
}

// SetChain opts a chain in or out.
func (r *Registry) SetChain(chain uint64, in bool) transact.Call {
	return r.call(encode(funcSetChain, chain, in), "opt chain %d %s", chain, map[bool]string{true: "in", false: "out"}[in])
}

// Join posts a bond.
func (r *Registry) Join(c *Consent, bond *big.Int) transact.Call {
	data := encode(funcJoin, c.Operator, c.ConsensusKey, c.Name, c.Node, []byte(c.Signature))
	call := r.call(data, "bond %s for operator %s (%s) at %s", input.FormatEther(bond), c.Name, c.Operator, c.Node)
	call.Value = bond
	return call
}

// Update adds to a bond, and says where the operator's node is.
func (r *Registry) Update(operator common.Address, node string, more *big.Int) transact.Call {
	call := r.call(encode(funcUpdate, operator, node), "update operator %s: node %s, %s more bond", operator, node, input.FormatEther(more))
	call.Value = more
	return call
}

// Replace moves an operator's bond to the keys of a consent.
func (r *Registry) Replace(operator common.Address, c *Consent) transact.Call {
	data := encode(funcReplace, operator, c.Operator, c.ConsensusKey, c.Node, []byte(c.Signature))
	return r.call(data, "move the bond of operator %s to %s at %s", operator, c.Operator, c.Node)
}

// Leave asks the set to remove an operator.
func (r *Registry) Leave(operator common.Address) transact.Call {
	return r.call(encode(funcLeave, operator), "ask the set to remove operator %s", operator)
}

// HandOver moves the verifier to the next epoch.
func (r *Registry) HandOver(c *client.Certificate) transact.Call {
	return r.Verifier.call(c.HandOverCall(), "submit the hand-over of epoch %d", c.Signers.Epoch)
}

// ConfirmExit starts an operator's unbonding delay.
func (r *Registry) ConfirmExit(operator common.Address, c *client.CertifiedStanding) transact.Call {
	return r.call(c.ConfirmExitCall(operator), "confirm the exit of operator %s", operator)
}

// Withdraw pays a bond back.
func (r *Registry) Withdraw(a *client.Account, to common.Address) transact.Call {
	return r.call(encode(funcWithdraw, a.Address, to), "withdraw %s of operator %s to %s", input.FormatEther(a.Bond.ToInt()), a.Address, to)
}

// Distribute divides the pot.
func (r *Registry) Distribute(c *client.CertifiedStanding) transact.Call {
	return r.Distributor.call(c.DistributeCall(), "distribute the pot by the work up to height %d", c.Certificate.Statement.Height)
}

// Claim sends a payee what it is owed.
func (r *Registry) Claim(payee common.Address) transact.Call {
	return r.Distributor.call(encode(funcClaim, payee), "pay %s what it is owed", payee)
}

// ClaimTo sends what the sender is owed to another address.
func (r *Registry) ClaimTo(to common.Address) transact.Call {
	return r.Distributor.call(encode(funcClaimTo, to), "pay %s what the sender is owed", to)
}

// CreateShare has a distributor or a FeeShares create the share that gives operators so many hundredths of a percent, and a recipient the rest.
func (c Contract) CreateShare(recipient common.Address, bps uint16) transact.Call {
	return c.call(encode(funcCreateShare, recipient, bps), "create a fee share of %g%% for the operators, and the rest for %s", float64(bps)/100, recipient)
}

// MoveChain names the successor of a chain's SystemConfig.
func (r *Registry) MoveChain(chain uint64, config common.Address) transact.Call {
	return r.call(encode(funcMoveChain, chain, config), "move chain %d to SystemConfig %s", chain, config)
}

// Revoke ends the sending operator's consent to a holder.
func (r *Registry) Revoke(holder common.Address) transact.Call {
	return r.call(encode(funcRevoke, holder), "revoke the consent to holder %s", holder)
}

// Slash submits evidence.
func (r *Registry) Slash(p Proof) transact.Call {
	return r.call(p.Data, "slash operator %s", p.Operator)
}
