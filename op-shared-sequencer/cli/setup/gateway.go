package setup

import (
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

func (r *run) gatewaySettings(s *settings) {
	var clients []string
	for i, c := range r.Chains {
		if c.Engine == "" {
			clients = append(clients, c.name("%d=")+r.at[gethHTTP].of(i).url())
		} else if strings.HasPrefix(c.Public, "http") {
			clients = append(clients, c.name("%d=")+c.Public)
		}
	}
	s.list(flags.Gateway.Name, clients)
}

func (r *run) warnOfGateway() {
	if !r.Gateway {
		return
	}
	if r.follows() && len(r.ForwardTo) < len(r.Chains) {
		r.note("--gateway: this follower refuses a chain's plain transactions, unless that chain's client forwards them: --forward-to sets that up")
	}
	for _, c := range r.Chains {
		if c.Engine != "" && !strings.HasPrefix(c.Public, "http") {
			r.warn("--gateway: add the HTTP URL of chain %d's client to %s yourself", c.ID, flags.Gateway.EnvVars[0])
		}
	}
}
