package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// Everything that is wrong with the arguments is said in one line, before anything is started.
func TestBadArguments(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	const someone = "0x00000000000000000000000000000000000000aa"
	for args, want := range map[string]string{
		"":                                      "expected up, fund, reorg, demo, drill, dev, judge, chaos, soak, latency, abuse, mixes, bench, compose, l1, genesis, batcher or bundle",
		"sideways":                              `"sideways" is not a command`,
		"up now":                                `"now" is not a flag`,
		"demo now":                              `"now" is not a flag`,
		"fund 0x12":                             "whom to fund",
		"fund --ether=-1 " + someone:            `--ether: "-1": expected more than 0`,
		"fund --datadir=" + dir + " " + someone: "--datadir: ",
		"reorg 3":                               `"3" is not a flag`,
		"reorg --datadir=" + dir:                "--datadir: ",
		"up --state=7=" + file:                  "--state: chain 7: expected one of [901 902]",
		"up --state=" + file:                    "expected the output of anvil",
		"up --bad":                              "flag provided but not defined: -bad",
		"up --l1.block-time=1":                  "at least 2 s",
		"up --l1.block-time=x":                  `invalid value "x" for flag -l1.block-time`,
		"up --l2.block-time=0":                  "at least 1 s",
		"up --l2.block-time=5":                  "at most the L1 block time of 2 s",
		"up --chains=":                          "--chains: there is none: expected chain IDs",
		"up --chains=901;902":                   `--chains: "901;902": expected a whole number`,
		"up --chains=901,901":                   "chain 901 is named twice",
		"up --engines=foo":                      `engine mode "foo"`,
		"up --engines=process --op-geth=/nope":  "op-geth binary /nope: no such file",
		"up --op-reth=/nope":                    "op-reth binary /nope: no such file",
		"up --engines=reth":                     "expected --op-reth too",
		"up --engines=embedded,stock":           "2 entries for 1 operators",
		"up --operators=2 --engines=embedded,x": `engine mode "x"`,
		"up --bundles.order=lottery":            `--bundles.order: "lottery": expected arrival or auction`,
		"up --bundles.share=0":                  "--bundles.share: 0: expected a percentage from 1 to 100",
		"up --order=lifo":                       `--order: "lifo": expected priority or fcfs`,
		"up --da=pigeon":                        `--da: "pigeon": expected calldata or blobs`,
		"up --log.level=loud":                   `--log.level: "loud"`,
		"up --log.file=" + file + "/x":          "--log.file: ",
		"up --datadir=" + file:                  "--datadir: ",
		"up --l1.port=70000":                    "--l1.port: 70000: expected a port between 0 and 65535",
		"up --l1.port=7545":                     "port 7545 is also that of",
		"up --l2.port=65535":                    "--l2.port: 65536: expected a port",
		"up --load=-1":                          "--load: -1: expected 0 to 5000",
		"up --bundles=-1":                       "--bundles: -1: expected 0 to 600",
		"up --bundles=5 --chains=901":           "at least two rollups",
		"up --status.port=7546":                 "port 7546 is also that of",
		"up --for=-1s":                          "--for: -1s: expected 0 or more",
		"up --operators=0":                      "--operators: 0: expected 1 or more",
		"up --operators=17":                     "17 operators: expected 1 to 16",
		"up --operators=two":                    `invalid value "two" for flag -operators`,
		"up --lagoon-in=1500ms":                 "expected whole seconds",
		"up --karst-in=20s":                     "Lagoon not before Karst",
		"up --karst-in=20s --lagoon-in=20s":     "at least 2 s between them",
		"up --karst-in=20s --lagoon-in=10s":     "Lagoon not before Karst",
		"up --subblocks=-1":                     "-1 subblocks",
		"genesis":                               "--out: missing",
		"genesis --out=" + dir + " --chains=":   "--chains: there is none",
		"genesis now":                           `"now" is not a flag`,
		"batcher --dir=" + dir:                  "has no op-batcher-<chain>.env",
		"bundle":                                "--rpc: missing",
		"bundle --rpc=901":                      `--rpc: "901": expected <chain>=<URL>`,
		"operator":                              "--datadir: missing",
		"operator now":                          `"now" is not a flag`,
		"operator --datadir=" + dir:             "operator 0: open",
		"abuse --only=weather":                  `--only: no row has "weather"`,
		"abuse --capacity=-1":                   "--capacity: -1: expected",
		"mixes --seeds=0":                       "--seeds: 0: expected 1 or more",
		"mixes --programs=" + dir:               "op-node is not a program",
		"bench --only=sideways":                 `--only: "sideways": expected some of`,
		"bench --previous=v0.1.2":               "expected <name of the release>=<directory>",
		"bench --merge=" + dir + "/none":        "--merge: open",
		"bench --stock=" + dir:                  "`make stock` makes it",
		"demo --report":                         "flag needs an argument",
		"demo --chains=1":                       "flag provided but not defined: -chains",
	} {
		t.Run(args, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir())
			err := newApp(io.Discard).Run(append([]string{"devnet"}, strings.Fields(args)...))
			require.ErrorContains(t, err, want)
			require.NotContains(t, oneLine(err), "\n")
			left, err := os.ReadDir(os.Getenv("TMPDIR"))
			require.NoError(t, err)
			require.Empty(t, left, "nothing is left behind")
		})
	}
}

func TestStatusLine(t *testing.T) {
	var out bytes.Buffer
	line := newStatusLine(&out, &out)
	line.show(devnet.SlotSeen{Slot: 3600, Blocks: map[uint64]devnet.BlockSeen{
		901: {Number: 7, Txs: 3, GasUsed: 1_230_000, Late: -40 * time.Millisecond},
	}}, []uint64{901, 902}, 2)
	line.end()
	require.Equal(t, "slot 01:00:00 | 901 #7 3 tx 1.23 Mgas 40 ms early | 902 left out | 2 bundles wait\n", out.String())
}
