package main

import "github.com/urfave/cli/v2"

// gatewayClientFlag is for tests that put a faulty proxy between a gateway and its client.
var gatewayClientFlag = &cli.IntSliceFlag{
	Name: "gateway.client-port", EnvVars: env("GATEWAY_CLIENT_PORT"), Hidden: true,
	Usage: "Local port that a rollup's gateway asks in place of its client, in the order of --chains.",
}

func gatewayClients(c *cli.Context, chains []uint64) map[uint64]int {
	ports, byChain := c.IntSlice(gatewayClientFlag.Name), map[uint64]int{}
	for i := range min(len(ports), len(chains)) {
		byChain[chains[i]] = ports[i]
	}
	return byChain
}
