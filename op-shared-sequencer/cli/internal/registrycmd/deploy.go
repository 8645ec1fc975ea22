package registrycmd

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

const day = 24 * time.Hour

var (
	ownerFlag     = &cli.StringFlag{Name: "owner", Usage: "Who keeps the allow-list, and lists chains.", DefaultText: "the sender"}
	perPowerFlag  = &cli.StringFlag{Name: "bond-per-power", Usage: "The bond for one unit of voting power, and the smallest bond.", Value: "32eth"}
	maxPowerFlag  = &cli.Uint64Flag{Name: "max-power", Usage: "The most voting power of one operator, whatever its bond.", Value: 1}
	delayFlag     = &cli.StringFlag{Name: "unbonding-delay", Usage: "From an operator's certified removal to its withdrawal: the time for evidence.", Value: "14d"}
	exitFlag      = &cli.StringFlag{Name: "exit-timeout", Usage: "From leaving to the withdrawal, if the set certifies no removal.", Value: "60d"}
	periodFlag    = &cli.StringFlag{Name: "pay-period", Usage: "The least time between two distributions of the pot.", Value: "1d"}
	artifactsFlag = &cli.PathFlag{Name: "artifacts", Usage: "Directory with the contracts' forge artifacts.", DefaultText: "those that this program carries, or else the checkout's", EnvVars: program.EnvVars("artifacts")}

	deployFlags = []cli.Flag{ownerFlag, perPowerFlag, maxPowerFlag, delayFlag, exitFlag, periodFlag, artifactsFlag}
)

func deploy(r *run) (*plan, error) {
	terms, err := r.terms()
	if err != nil {
		return nil, err
	}
	owner, err := r.addressFlag(ownerFlag, r.from)
	if err != nil {
		return nil, err
	}
	verifier, err := r.initCode("CertificateVerifier")
	if err != nil {
		return nil, err
	}
	registry, err := r.initCode("OperatorRegistry")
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
	verifier = verifier.With(newest.Signers.Trust(newest.Statement.Set).VerifierArgs())
	registry = registry.With(stake.RegistryArgs(owner, verifier.Address(), terms))
	p := planOf()
	if err := r.create(p, "the verifier", verifier); err != nil {
		return nil, err
	}
	if err := r.create(p, "the registry", registry); err != nil {
		return nil, err
	}
	var signers strings.Builder
	for _, m := range newest.Signers.Members {
		fmt.Fprintf(&signers, "  %s  power %d\n", m.Address, m.Power)
	}
	return p.then(`The registry is at %[1]s. It trusts these signers of set %[2]s:
%[3]sEach operator checks it at its own node:
  op-shared-sequencer registry show --registry %[1]s
One proposes to adopt it, and the others approve:
  op-shared-sequencer operators propose --key-file <operator key> params registry=%[1]s`, registry.Address(), newest.Statement.Set, &signers), nil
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
