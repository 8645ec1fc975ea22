package config

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

// Access protects op-node's ports. The zero value leaves them as upstream has them.
type Access struct {
	// JWT is the secret of those who administer by the rollup RPC. nil: programs on this machine may.
	JWT *[32]byte
	// CertFile and KeyFile are for TLS. Empty: there is none.
	CertFile, KeyFile string
	// StopDelay is how long a stop waits for load balancers to see that /readyz fails.
	StopDelay time.Duration
}

// maxStopDelay lets a stop end within the minute that the systemd unit and the chart give it.
const maxStopDelay = 50 * time.Second

func (a *Access) read(ctx *cli.Context) (errs flagErrors) {
	if path := ctx.Path(flags.RollupJWT.Name); path != "" {
		secret, err := keyfile.ReadJWTSecret(path)
		a.JWT = &secret
		errs.add(flags.RollupJWT.Name, err)
	}
	a.StopDelay = ctx.Duration(flags.StopDelay.Name)
	if a.StopDelay < 0 || a.StopDelay > maxStopDelay {
		errs.add(flags.StopDelay.Name, fmt.Errorf("%s: expected 0s to %s", a.StopDelay, maxStopDelay))
	}
	a.CertFile, a.KeyFile = ctx.Path(flags.TLSCert.Name), ctx.Path(flags.TLSKey.Name)
	if (a.CertFile == "") != (a.KeyFile == "") {
		errs.add(flags.TLSCert.Name, fmt.Errorf("expected it together with --%s", flags.TLSKey.Name))
	} else if a.CertFile != "" {
		_, err := tls.LoadX509KeyPair(a.CertFile, a.KeyFile)
		errs.add(flags.TLSCert.Name, err)
	}
	return errs
}

// parseRanges reads IP addresses and CIDR ranges.
func parseRanges(values []string) (ranges []netip.Prefix, _ error) {
	for text := range strings.FieldsSeq(strings.Join(values, " ")) {
		r, err := netip.ParsePrefix(text)
		if ip, notOne := netip.ParseAddr(text); notOne == nil {
			r, err = ip.Unmap().Prefix(ip.Unmap().BitLen())
		}
		if err != nil || r.Addr().Is4In6() {
			return nil, fmt.Errorf("%.100q: expected an IP address without a port, or a range such as 10.0.0.0/24", text)
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}

// OpenAdministration explains that everybody may administer, as at upstream's op-supernode, whose op-conductor sends no token.
// It is empty if that is not so.
func (c *Config) OpenAdministration() string {
	if !c.Host.RPCConfig.EnableAdmin || c.Access.JWT != nil || c.SharedSequencer.Enabled {
		return ""
	}
	return fmt.Sprintf("whoever reaches port %d on %s can stop chains with admin_*: set --%s to a file with a secret, such as the admin.jwt of op-shared-sequencer init",
		c.Host.RPCConfig.ListenPort, c.Host.RPCConfig.ListenAddr, flags.RollupJWT.Name)
}
