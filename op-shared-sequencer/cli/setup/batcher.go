package setup

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	opservice "github.com/ethereum-optimism/optimism/op-service"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
)

// addBatchers adds the endpoints that a stock op-batcher needs, for each chain whose public RPC is known. Its key is not
// the operator's business.
func (r *run) addBatchers() error {
	variable := func(flag string) string { return opservice.FlagNameToEnvVarName(flag, "OP_BATCHER") }
	for _, c := range r.Chains {
		if r.publicRPC(c) == "" && r.at[batcherRPC].ip == "" || !r.leads() && !r.owns(c) {
			continue
		}
		var s settings
		s.set("l1-eth-rpc", endpoints.Split(r.nodeValue("l1"))[0]) // op-batcher takes one
		r.batcherEndpoints(&s, c)
		r.daBatcherSettings(&s, c)
		s.set("rpc.addr", loopback)
		s.set("rpc.port", 0) // its default is the same for all chains, and L1's
		s = s.named(variable)
		if len(r.TLS) > 0 {
			s.set("SSL_CERT_FILE", r.config(certFile))
		}
		if err := r.addEnv(c.name(batcherFile), s.env("op-batcher --help"), true); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) batcherEndpoints(s *settings, c Chain) {
	if at := r.at[batcherRPC]; at.ip != "" {
		url := at.url()
		if len(r.TLS) > 0 {
			url = "https://" + net.JoinHostPort(r.TLS[0], strconv.Itoa(at.port))
		}
		s.set("l2-eth-rpc", url+c.name("/%d"))
		s.set("rollup-rpc", url+c.name("/%d"))
		return
	}
	s.set("l2-eth-rpc", r.publicRPC(c))
	s.set("rollup-rpc", r.rollupRPC(c))
	if c.Engine != "" || r.Reth != "" || r.follows() { // op-node builds this client's blocks, or tells those who do
		s.set("throttle.additional-endpoints", fmt.Sprintf("%s/sequencer/%d", installed.Node.URL(r.files[nodeFile].env), c.ID))
	}
}

func (r *run) rollupRPC(c Chain) string {
	return fmt.Sprintf("%s/%d", installed.Node.URL(r.files[nodeFile].env), c.ID)
}

func (r *run) publicRPC(c Chain) string {
	if c.Engine != "" {
		return c.Public
	}
	if r.Reth != "" {
		return r.at[gethHTTP].of(slices.Index(r.Chains, c)).url()
	}
	return installed.Geth.URL(r.files[c.name(gethFile)].env)
}
