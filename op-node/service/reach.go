package service

import (
	"context"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// These watch what stands between users and a chain that is sequenced well.

const (
	reachPoll = time.Second
	// reachPatience is for how long a gateway's client may fail before users are sent elsewhere.
	reachPatience = 5 * time.Second
)

// watchGateway reports the client behind a chain's gateway while it does not answer. It need not be the chain's engine.
func (e *env) watchGateway(ctx context.Context, chain sequence.ChainID, c *gateway.Client) {
	answered := e.clock.Now()
	for e.clock.SleepCtx(ctx, reachPoll) == nil {
		asking, cancel := context.WithTimeout(ctx, reachPatience)
		err := c.CallContext(asking, nil, "eth_blockNumber")
		cancel()
		switch {
		case err == nil:
			answered = e.clock.Now()
			if e.troubles.Report(trouble.Gateway, chain.String(), "") {
				e.log.Info("Gateway's client answers again", "chain", chain)
			}
		case e.clock.Since(answered) >= reachPatience:
			text := fmt.Sprintf("the gateway of chain %s cannot serve users, because its client's public RPC does not answer: check that client, and its URL in --shared-sequencer.gateway", chain)
			if e.troubles.Report(trouble.Gateway, chain.String(), text) {
				e.log.Warn("Gateway's client does not answer", "chain", chain, "err", redact.URLs(err.Error()))
			}
		}
	}
}

// gatewayProblem says why a chain's gateway cannot serve users, or "".
func (e *env) gatewayProblem(chain sequence.ChainID) string {
	for _, t := range e.troubles.Now() {
		if t.Kind == trouble.Gateway && t.What == chain.String() {
			return "its gateway's client does not answer"
		}
	}
	return ""
}

func (e *env) watchCertificate(ctx context.Context, ports listen.Ports) {
	for e.clock.SleepCtx(ctx, reachPoll) == nil {
		what, over := "tls", health.ExpiredCertificate
		if ports.CertificateExpired(e.clock.Now()) {
			what, over = over, what
		}
		e.troubles.Report(trouble.Certificate, what, ports.CertificateProblem())
		e.troubles.Report(trouble.Certificate, over, "")
	}
}
