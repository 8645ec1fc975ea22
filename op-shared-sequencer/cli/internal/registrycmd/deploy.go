package registrycmd

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

const day = 24 * time.Hour

var (
	ownerFlag     = &cli.StringFlag{Name: "owner", Usage: "Who keeps the allow-list, and lists chains.", DefaultText: "the sender"}
	perPowerFlag  = &cli.StringFlag{Name: "bond-per-power", Usage: "The bond for one unit of voting power, and the smallest bond.", Value: "32eth"}
	maxPowerFlag  = &cli.Uint64Flag{Name: "max-power", Usage: "The maximum voting power of one operator, whatever its bond.", Value: 1}
	delayFlag     = &cli.StringFlag{Name: "unbonding-delay", Usage: "From an operator's certified removal to its withdrawal: the time for evidence.", Value: "14d"}
	exitFlag      = &cli.StringFlag{Name: "exit-timeout", Usage: "From leaving to the withdrawal, if the set certifies no removal.", Value: "60d"}
	periodFlag    = &cli.StringFlag{Name: "pay-period", Usage: "The minimum time between two distributions of the pot.", Value: "1d"}
	versionFlag   = &cli.Uint64Flag{Name: "registry-version", Value: protocol.RegistryV2, Hidden: true} // scripts ask for what always holds
	outFlag       = &cli.PathFlag{Name: "out", Usage: "A .json file to write the address to, for --registry."}
	artifactsFlag = &cli.PathFlag{Name: "artifacts", Usage: "Directory with the contracts' forge artifacts.", DefaultText: "those that this program carries, or else the checkout's", EnvVars: program.EnvVars("artifacts")}

	deployFlags = []cli.Flag{ownerFlag, perPowerFlag, maxPowerFlag, delayFlag, exitFlag, periodFlag, versionFlag, artifactsFlag, outFlag}
)

func deploy(r *run) (*plan, error) {
	if version := r.c.Uint64(versionFlag.Name); version != protocol.RegistryV2 {
		return nil, program.UsageError("--%s: %d: deploy makes only version 2, as anybody can erase the pay in version 1: leave the flag out", versionFlag.Name, version)
	}
	terms, err := r.terms()
	if err != nil {
		return nil, err
	}
	out := r.c.Path(outFlag.Name)
	if out != "" && filepath.Ext(out) != ".json" {
		return nil, program.UsageError("--%s: expected a name that ends with .json", outFlag.Name)
	}
	owner, err := r.addressFlag(ownerFlag, r.from)
	if err != nil {
		return nil, err
	}
	verifier, err := r.initCode("CertificateVerifier")
	if err != nil {
		return nil, err
	}
	registry, err := r.initCode("OperatorRegistryV2")
	if err != nil {
		return nil, err
	}
	if err := r.connectL1(); err != nil {
		return nil, err
	}
	newest, err := r.newestCertificate()
	if err != nil {
		return nil, err
	}
	if err := checkFounders(newest.Signers.Members, uint64(terms.MaxPower)); err != nil {
		return nil, err
	}
	verifier = verifier.With(newest.Signers.Trust(newest.Statement.Set).VerifierArgs())
	registry = registry.With(stake.RegistryArgs(owner, verifier.Address(), terms))
	p := planOf()
	if err := r.create(p, "the verifier", verifier); err != nil {
		return nil, err
	}
	if err := r.createParts(p, registry.Address(), verifier.Address(), terms); err != nil {
		return nil, err
	}
	if err := r.create(p, "the registry", registry); err != nil {
		return nil, err
	}
	if out != "" {
		p.finish = func() error {
			return os.WriteFile(out, fmt.Appendf(nil, "{\"address\": %q}\n", registry.Address().Hex()), 0o644)
		}
	}
	var signers strings.Builder
	for _, m := range newest.Signers.Members {
		fmt.Fprintf(&signers, "  %s  power %d\n", m.Address, m.Power)
	}
	return p.then(`The registry is at %[1]s. It trusts these signers of set %[2]s:
%[3]sEach operator checks it at its own node:
  op-shared-sequencer registry show --registry %[1]s
Then each runs registry join --adopt. Or one proposes to adopt it, and the others approve:
  op-shared-sequencer operators propose --key-file <operator key> params registry=%[1]s`, registry.Address(), newest.Statement.Set, &signers), nil
}

// createParts deploys ahead what the registry's constructor would, so that each call fits a node's default cap on gas.
func (r *run) createParts(p *plan, registry, verifier common.Address, terms stake.Terms) error {
	if has, err := r.hasCode(registry); has || err != nil {
		return err
	}
	for _, part := range []struct {
		name, contract string
		argument       []byte // after the registry
	}{
		{"the distributor", "FeeDistributorV2", big.NewInt(int64(terms.PayPeriod)).Bytes()},
		{"the checks of statements", "StatementChecks", verifier[:]},
	} {
		code, err := r.initCode(part.contract)
		if err == nil {
			err = r.create(p, part.name, code.With(common.LeftPadBytes(registry[:], 32)).With(common.LeftPadBytes(part.argument, 32)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deployVerifier comes after the set has adopted the registry: a verifier that bonds back takes only hand-overs with a time.
func deployVerifier(r *run) (*plan, error) {
	code, err := r.initCode("CertificateVerifierV2")
	if err != nil {
		return nil, err
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	if err := r.needsSecond("backs no verifier"); err != nil {
		return nil, err
	}
	if r.registry.Terms.UnbondingDelay < stamp.EvidenceTime {
		return nil, fmt.Errorf("registry %s unbonds in %s, and evidence may take %s: deploy another with a longer --%s",
			r.registry.Address, seconds(r.registry.Terms.UnbondingDelay), seconds(stamp.EvidenceTime), delayFlag.Name)
	}
	certified, err := r.standing()
	if err != nil {
		return nil, err
	}
	first := &certified.Certificate
	if _, timed := stamp.Time(first.Statement.Extension); !timed {
		return nil, errors.New("the set's certificates have no time: it has to amend registry-version=2")
	}
	if _, err := r.handOvers(certified); err != nil { // so the signers are not just the word of --rpc
		return nil, err
	}
	for _, m := range first.Signers.Members {
		a, err := r.registry.Account(r.ctx, m.Address)
		if err != nil {
			return nil, err
		}
		if a.Status != client.BondActive {
			return nil, fmt.Errorf("a signer without a bond can stop the verifier for good: %w", statusError(a))
		}
		terms := r.registry.Terms
		if needed := new(big.Int).Mul(terms.BondPerPower.ToInt(), new(big.Int).SetUint64(uint64(m.Power))); needed.Cmp(a.Bond.ToInt()) > 0 || uint64(m.Power) > uint64(terms.MaxPower) {
			return nil, fmt.Errorf("operator %s has power %d, more than its bond gives, which can stop the verifier for good: wait until the set has lowered it", m.Address, m.Power)
		}
	}
	code = code.With(stake.VerifierArgs(r.registry.Address, first))
	p := planOf()
	if err := r.create(p, "the verifier", code); err != nil {
		return nil, err
	}
	return p.then("The verifier is at %s. It accepts certificates from height %d on, in epoch %d.", code.Address(), first.Statement.Height, first.Signers.Epoch), nil
}

func (r *run) needsSecond(lacks string) error {
	if r.registry.Second {
		return nil
	}
	return fmt.Errorf("registry %s is of version 1, and %s: move to a new one (docs/registry.md#move-to-another-registry)", r.registry.Address, lacks)
}

// checkFounders refuses a most power with which one of today's operators becomes a quorum, while they bond in full one after the other.
func checkFounders(founders []client.Signer, most uint64) error {
	var total, lowest uint64
	for _, m := range founders {
		total += uint64(m.Power)
		lowest += min(uint64(m.Power), most)
	}
	for _, m := range founders {
		now := uint64(m.Power)
		own, others := max(now, most), lowest-min(now, most)
		if own > 2*others && now <= 2*(total-now) {
			return program.UsageError("--%s: with %d, operator %s can be a quorum by itself while the operators bond one after the other (power %d of %d): "+
				"choose about %d, their mean power, or change their powers first", maxPowerFlag.Name, most, m.Address, own, own+others, total/uint64(len(founders)))
		}
	}
	return nil
}

// create leaves out a contract that exists, so that an interrupted deployment continues.
func (r *run) create(p *plan, name string, code initcode.Code) error {
	proxy := predeploys.DeterministicDeploymentProxyAddr
	if has, err := r.hasCode(code.Address()); has || err != nil {
		return err
	}
	if has, err := r.hasCode(proxy); err != nil {
		return err
	} else if !has {
		return fmt.Errorf("chain %d lacks the deterministic deployment proxy at %s: deploy that first", r.l1ID, proxy)
	}
	p.calls = append(p.calls, transact.Call{What: fmt.Sprintf("deploy %s at %s", name, code.Address()), To: proxy, Data: code.Calldata()})
	return nil
}

func (r *run) newestCertificate() (*client.Certificate, error) {
	node, err := r.operator()
	if err != nil {
		return nil, err
	}
	answer, err := node.WaitCertificate(r.nodeCtx, client.CertificateArgs{})
	if err != nil {
		return nil, program.CallError(fmt.Errorf("--%s gives no certificate, which takes a set at protocol version 2: %w", program.RPCFlag.Name, err))
	}
	return &answer.Certificate, nil
}

// terms repeats the constructors' checks, as the deployment proxy drops their errors.
func (r *run) terms() (t stake.Terms, err error) {
	bond, err := r.amount(perPowerFlag)
	if err != nil {
		return t, err
	}
	if bond.Sign() == 0 {
		return t, program.UsageError("--%s: expected more than zero", perPowerFlag.Name)
	}
	power := r.c.Uint64(maxPowerFlag.Name)
	if power == 0 || power > math.MaxUint16 {
		return t, program.UsageError("--%s: %d: expected 1 to %d", maxPowerFlag.Name, power, math.MaxUint16)
	}
	t = stake.Terms{BondPerPower: (*hexutil.Big)(bond), MaxPower: uint32(power)}
	for flag, seconds := range map[string]*uint32{delayFlag.Name: &t.UnbondingDelay, exitFlag.Name: &t.ExitTimeout, periodFlag.Name: &t.PayPeriod} {
		d, err := parseDuration(r.c.String(flag))
		if err != nil || d <= 0 || d%time.Second != 0 || d/time.Second > math.MaxUint32 {
			return t, program.UsageError("--%s: %.40q: expected a time such as 14d or 36h, in whole seconds, from 1s to 136 years", flag, r.c.String(flag))
		}
		*seconds = uint32(d / time.Second)
	}
	if t.ExitTimeout < t.UnbondingDelay {
		return t, program.UsageError("--%s: expected at least --%s", exitFlag.Name, delayFlag.Name)
	}
	return t, nil
}

// parseDuration also reads whole days.
func parseDuration(text string) (time.Duration, error) {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		days, err := strconv.ParseUint(number, 10, 16)
		return time.Duration(days) * day, err
	}
	return time.ParseDuration(text)
}

func (r *run) initCode(contract string) (initcode.Code, error) {
	if dir := r.c.Path(artifactsFlag.Name); dir != "" {
		code, err := initcode.Read(filepath.Join(dir, initcode.Artifact(contract)))
		if err != nil {
			return nil, program.UsageError("--%s: %w", artifactsFlag.Name, err)
		}
		return code, nil
	}
	code, err := initcode.Find(contract)
	if errors.Is(err, initcode.ErrNotCarried) {
		return nil, program.UsageError("--%s: missing, and %w", artifactsFlag.Name, err)
	}
	return code, err
}
