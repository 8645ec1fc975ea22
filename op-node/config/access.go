package config

import (
	"crypto/tls"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

// Access protects op-node's ports. The zero value leaves them as upstream has them.
type Access struct {
	// JWT is the secret of those who administer by the rollup RPC. nil: everybody may.
	JWT *[32]byte
	// CertFile and KeyFile are for TLS. Empty: there is none.
	CertFile, KeyFile string
}

func (a *Access) read(ctx *cli.Context) (errs flagErrors) {
	if path := ctx.Path(flags.RollupJWT.Name); path != "" {
		secret, err := keyfile.ReadJWTSecret(path)
		a.JWT = &secret
		errs.add(flags.RollupJWT.Name, err)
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

// OpenAdministration explains that everybody may administer. It is empty if that is not so.
func (c *Config) OpenAdministration() string {
	if !c.Host.RPCConfig.EnableAdmin || c.Access.JWT != nil {
		return ""
	}
	return fmt.Sprintf("whoever reaches port %d on %s can stop chains with admin_*: set --%s, as op-shared-sequencer init --force does",
		c.Host.RPCConfig.ListenPort, c.Host.RPCConfig.ListenAddr, flags.RollupJWT.Name)
}
