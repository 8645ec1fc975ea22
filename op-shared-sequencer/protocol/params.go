// Package protocol defines protocol versions, the parameters that a set agrees on, and the framing that keeps messages
// extensible. spec/versions.md is its specification. It does no I/O.
package protocol

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Versions of the protocol.
const (
	// V1 has no agreed parameters: each operator takes them from its flags.
	V1 uint64 = 1
	// V2 adds agreed parameters, frames, step kinds and one leader signature per round.
	V2 uint64 = 2
	// V3 bars operators that were removed or voted twice, bounds how a registry moves power, can follow a second registry,
	// and agrees on the [Ordering].
	V3 uint64 = 3
	// V4 has envelopes pay their [Fees] and owe each chain for their holds, keeps code out of the sender of a bracket's close, and
	// lets a step state why it ran alone.
	V4 uint64 = 4
	// Newest is V2.
	//
	// Deprecated: use Highest. Programs rely on a constant's value, so this one cannot follow new versions.
	Newest = V2
)

// Highest returns the highest version that this program speaks.
func Highest() uint64 { return V4 }

// Params are the rules that all operators of a set must share.
type Params struct {
	Version   uint64 `json:"version"`
	Subblocks uint64 `json:"subblocksPerSlot"`
	// SubblockBytes and SubblockItems bound the RLP of a signed subblock, SlotBytes that of a slot's subblocks together.
	SubblockBytes uint64 `json:"maxSubblockBytes"`
	SubblockItems uint64 `json:"maxSubblockItems"`
	SlotBytes     uint64 `json:"maxSlotBytes"`
	// Followers allows bundles that backrun a transaction by its hash.
	Followers bool `json:"followers"`
	// Refunds names the gas refund policy.
	Refunds string `json:"refunds"`
	// Encrypted allows encrypted bundles.
	Encrypted bool `json:"encrypted"`
	// LagoonBundle is the [Fingerprint] of Lagoon's upgrade transactions, or zero if the set has not chosen them yet.
	LagoonBundle common.Hash `json:"lagoonBundle"`
	// SyncChains is the [ChainList] of the chains that have opted in to synchronous calls.
	SyncChains string `json:"syncChains,omitempty" rlp:"optional"`
	// Registry is the contract on L1 that the set follows, or zero.
	Registry common.Address `json:"registry,omitzero" rlp:"optional"`
	// RegistryVersion is RegistryV2, or zero for the first registry.
	RegistryVersion uint64 `json:"registryVersion,omitempty" rlp:"optional"`
	// Order, BundleOrder and BundleShare are zero for their defaults. Use [Params.Ordering] and [Params.WithOrdering].
	Order       string `json:"order,omitempty" rlp:"optional"`
	BundleOrder string `json:"bundleOrder,omitempty" rlp:"optional"`
	BundleShare uint64 `json:"bundleShare,omitempty" rlp:"optional"`
	// MinTips, SlotGas and SenderGas are zero for their defaults. Use [Params.Fees].
	MinTips   string `json:"minTips,omitempty" rlp:"optional"`
	SlotGas   uint64 `json:"slotGas,omitempty" rlp:"optional"`
	SenderGas uint64 `json:"senderGas,omitempty" rlp:"optional"`
}

// RegistryV2 is the version of OperatorRegistryV2. Statements have a time with it, and operators can replace their keys.
const RegistryV2 uint64 = 2

// Upper bounds of the parameters.
const (
	MaxSubblocks     = 20 // each costs a round of votes
	MaxSubblockBytes = 16 << 20
	MaxSubblockItems = 1 << 19
	MaxSlotBytes     = 48 << 20
)

// Refund policies.
const (
	RefundsOff     = "off"
	RefundsBackrun = "backrun-rebate"
)

// ErrNewer says that something belongs to a version that this program does not speak.
var ErrNewer = errors.New("upgrade this program")

// Default returns the parameters of a new set.
func Default() Params {
	return Params{
		Version:       Highest(),
		Subblocks:     1,
		SubblockBytes: MaxSubblockBytes,
		SubblockItems: MaxSubblockItems,
		SlotBytes:     MaxSlotBytes,
		Followers:     true,
		Refunds:       RefundsOff,
	}
}

// Agreed says whether the parameters take the place of an operator's flags.
func (p Params) Agreed() bool { return p.Version >= V2 }

// Check says whether a set can agree on the parameters.
func (p Params) Check() error {
	if p.Version > Highest() {
		return fmt.Errorf("protocol version %d is above %d: %w", p.Version, Highest(), ErrNewer)
	}
	if !p.Agreed() {
		return fmt.Errorf("protocol version %d has no agreed parameters: expected version %d or later", p.Version, V2)
	}
	for _, f := range p.fields() {
		if n, ok := f.value.(*uint64); ok && (*n < f.least || *n > f.most) {
			return fmt.Errorf("%s is %d: expected %d to %d", f.name, *n, f.least, f.most)
		}
	}
	if p.Refunds != RefundsOff && p.Refunds != RefundsBackrun {
		return fmt.Errorf("refunds is %.40q: expected %s or %s", p.Refunds, RefundsOff, RefundsBackrun)
	}
	validRegistryV2 := p.RegistryVersion == RegistryV2 && p.Version >= V3 && p.Registry != (common.Address{})
	if p.RegistryVersion != 0 && !validRegistryV2 {
		return fmt.Errorf("registry-version is %d: expected 1, or %d with a registry and protocol version %d or later", p.RegistryVersion, RegistryV2, V3)
	}
	if err := p.checkOrdering(); err != nil {
		return err
	}
	if err := p.checkSyncChains(); err != nil {
		return err
	}
	return p.checkFees()
}

// field is a parameter as people name it: by its flag, if version 1 has one.
type field struct {
	name        string
	value       any
	least, most uint64
}

// The lower bounds leave room for what the rules force into a subblock. A set that cannot seal a slot cannot
// change its parameters back either.
func (p *Params) fields() []field {
	return []field{
		{"version", &p.Version, V1, Highest()},
		{"subblocks-per-slot", &p.Subblocks, 1, MaxSubblocks},
		{"max-subblock-bytes", &p.SubblockBytes, MaxSubblockBytes / 2, MaxSubblockBytes},
		{"max-subblock-items", &p.SubblockItems, MaxSubblockItems / 2, MaxSubblockItems},
		{"max-slot-bytes", &p.SlotBytes, p.SubblockBytes, MaxSlotBytes},
		{name: "bundles.followers", value: &p.Followers},
		{name: "refunds", value: &p.Refunds},
		{name: "bundles.encrypted", value: &p.Encrypted},
		{name: LagoonBundle, value: &p.LagoonBundle},
		{name: SyncChains, value: (*chainList)(&p.SyncChains)},
		{name: "registry", value: (*optionalAddress)(&p.Registry)},
		{name: "registry-version", value: (*laterVersion)(&p.RegistryVersion)},
		{name: "order", value: (*laterText)(&p.Order)},
		{name: "bundles.order", value: (*laterText)(&p.BundleOrder)},
		{name: "bundles.share", value: (*laterShare)(&p.BundleShare)},
		{name: "encrypted.slot-gas", value: (*laterGas)(&p.SlotGas)},
		{name: "encrypted.sender-gas", value: (*laterGas)(&p.SenderGas)},
	}
}

// chainList marks a field that holds a [ChainList].
type chainList string

// optionalAddress is empty as text if it is zero.
type optionalAddress common.Address

func (a optionalAddress) String() string {
	if a == (optionalAddress{}) {
		return ""
	}
	return common.Address(a).Hex()
}

// laterVersion is zero for version 1, and then empty as text.
type laterVersion uint64

func (v laterVersion) String() string {
	if v == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(v), 10)
}

// laterText, laterShare and laterGas are zero for their defaults.
type (
	laterText  string
	laterShare uint64
	laterGas   uint64
)

// rejoin puts a list of chains together again that a shell has split at spaces, or a flag at commas.
func rejoin(assignments []string) (out []string) {
	for _, a := range assignments {
		a = strings.TrimSpace(a)
		if last := len(out) - 1; last >= 0 && strings.HasPrefix(out[last], SyncChains+"=") && !strings.Contains(a, "=") {
			out[last] += "," + a
		} else {
			out = append(out, a)
		}
	}
	return out
}

// With returns the parameters after assignments of the form name=value. [Params.Check] checks their ranges.
func (p Params) With(assignments ...string) (Params, error) {
	fields := p.fields()
	for _, a := range rejoin(assignments) {
		name, text, ok := strings.Cut(a, "=")
		if chain, is := strings.CutPrefix(name, MinTip); is && ok {
			if err := p.setMinTip(chain, text); err != nil {
				return Params{}, fmt.Errorf("%.80s: %w", name, err)
			}
			continue
		}
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
		if !ok || i < 0 {
			return Params{}, fmt.Errorf("%.80q: expected <name>=<value>, as in %s", a, Default())
		}
		if err := fields[i].parse(text); err != nil {
			return Params{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	return p.WithOrdering(p.Ordering()).WithFees(p.Fees()), nil
}

// ParamsOf reads parameters by name, as the RPC lists them.
func ParamsOf(values map[string]string) (p Params, err error) {
	for _, s := range SettingsOf(values) {
		if p, err = p.With(s.Name + "=" + s.Value); err != nil {
			return p, fmt.Errorf("a parameter of a later release: %w: %w", ErrNewer, err)
		}
	}
	return p, nil
}

func (f field) parse(text string) (err error) {
	switch v := f.value.(type) {
	case *uint64:
		*v, err = input.ParseNumber(text)
	case *bool:
		if *v, err = strconv.ParseBool(text); err != nil {
			return fmt.Errorf("%.40q: expected true or false", text)
		}
	case *common.Hash:
		if v.UnmarshalText([]byte(text)) != nil {
			return fmt.Errorf("%.80q: expected 0x and 64 hex digits", text)
		}
	case *string:
		*v = text
	case *chainList:
		text, err = ParseChainList(text)
		*v = chainList(text)
	case *optionalAddress:
		var a common.Address
		if text != "" {
			a, err = input.ParseAddress(text)
		}
		*v = optionalAddress(a)
	case *laterVersion:
		var n uint64
		if text != "" && text != "1" {
			n, err = input.ParseNumber(text)
		}
		*v = laterVersion(n)
	case *laterText:
		*v = laterText(text)
	case *laterShare:
		n, err := input.ParseNumber(text)
		*v = laterShare(n)
		if err != nil {
			return err
		}
		return CheckBundleShare(n) // Check would take 0 for the default
	case *laterGas:
		n, err := input.ParseNumber(text)
		*v = laterGas(n)
		if err == nil && n == 0 {
			return errors.New("0: expected an amount of gas")
		}
		return err
	}
	return err
}

// Settings lists the parameters in the form that With reads. It omits those of later releases while they are zero: an earlier
// release's commands refuse names that they do not know.
func (p Params) Settings() (out Settings) {
	for _, f := range p.fields() {
		value := reflect.ValueOf(f.value).Elem()
		switch f.value.(type) {
		case *laterVersion, *laterText, *laterShare, *laterGas:
			if value.IsZero() {
				continue
			}
		}
		out = append(out, Setting{f.name, fmt.Sprint(value)})
	}
	return append(out, p.minTips()...)
}

// InForce lists the parameters of a set that has agreed on them, except empty ones. At version 1 it lists nothing.
func (p Params) InForce() Settings {
	if !p.Agreed() {
		return nil
	}
	return slices.DeleteFunc(p.Settings(), func(s Setting) bool { return s.Value == "" })
}

func (p Params) String() string { return p.Settings().WithDefaults().String() }
