package protocol

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

func TestParamsAtTheirLimits(t *testing.T) {
	for text, refusal := range map[string]string{
		"subblocks-per-slot=20 refunds=backrun-rebate bundles.encrypted=true":         "",
		"max-subblock-bytes=8388608 max-slot-bytes=8388608 max-subblock-items=262144": "",
		"sync-chains=902,901 refunds=off":                                             "",
		"sync-chains=901,op":                                                          "whole number",
		"sync-chains=0":                                                               "0 is no chain",
		"version=1":                                                                   "no agreed parameters",
		"version=5":                                                                   "upgrade this program",
		"subblocks-per-slot=0":                                                        "expected 1 to 20",
		"subblocks-per-slot=21":                                                       "expected 1 to 20",
		"max-subblock-bytes=8388607":                                                  "max-subblock-bytes is",
		"max-subblock-bytes=16777217":                                                 "max-subblock-bytes is",
		"max-subblock-items=262143":                                                   "max-subblock-items is",
		"max-subblock-items=524289":                                                   "max-subblock-items is",
		"max-slot-bytes=16777215":                                                     "max-slot-bytes is",
		"max-slot-bytes=50331649":                                                     "max-slot-bytes is",
		"refunds=":                                                                    "expected off or",
		"bundles.encrypted=yes":                                                       "true or false",
		"lagoon-bundle=0x12":                                                          "64 hex digits",
		"subblocks=2":                                                                 "subblocks-per-slot=1",
		"version":                                                                     "<name>=<value>",
	} {
		p, err := Default().With(strings.Fields(text)...)
		if err == nil {
			err = p.Check()
		}
		if refusal != "" {
			require.ErrorContains(t, err, refusal, text)
			continue
		}
		require.NoError(t, err)
		again, err := Params{}.With(strings.Fields(p.String())...)
		require.NoError(t, err)
		require.Equal(t, p, again)
	}
}

func TestFramesAtTheirLimits(t *testing.T) {
	full := slices.Repeat(Frames{{255, []byte{1}}}, MaxFrames)
	got, err := DecodeFrames(full.Encode())
	require.NoError(t, err)
	require.Equal(t, full, got)
	for _, bad := range [][]byte{nil, Frames{}.Encode(), Frames{{Kind: 1}}.Encode(), append(full, full[0]).Encode(), append(full.Encode(), 0)} {
		_, err := DecodeFrames(bad)
		require.Error(t, err, "%x", bad)
	}
}

func FuzzOneEncoding(f *testing.F) {
	f.Add(Frames{{0, []byte{1}}, {9, make([]byte, 60)}}.Encode())
	f.Add((&Announcement{Highest(), "v1", Default().Settings(), Default().InForce()}).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if frames, err := DecodeFrames(data); err == nil {
			require.Equal(t, data, frames.Encode())
		}
		if a, err := DecodeAnnouncement(data); err == nil {
			require.Equal(t, data, a.Encode())
		}
	})
}

func TestAnnouncementsArePrintable(t *testing.T) {
	for _, a := range []Announcement{
		{Program: "\x1b[2J"}, {Settings: Settings{{"refunds", "off\nhealthy"}}}, {Program: strings.Repeat("v", maxTextBytes+1)},
		{Settings: make(Settings, maxAnnouncementBytes)}, {InForce: Settings{{"\a", ""}}},
	} {
		_, err := DecodeAnnouncement(encode(&a))
		require.Error(t, err)
	}
	own, err := DecodeAnnouncement(Announcement{Program: "v1-größe" + strings.Repeat("e", maxTextBytes)}.Encode())
	require.NoError(t, err)
	require.Equal(t, "v1-gr??e", own.Program[:8])
}

func TestWhichSettingsCount(t *testing.T) {
	bundle := Setting{LagoonBundle, common.Hash{2}.Hex()}
	own := Settings{{"refunds", "off"}, {LagoonBundle, common.Hash{1}.Hex()}, {"rollup-config.901", "a"}, {"rollup-config.902", "a"}}
	theirs := Settings{{"refunds", "backrun-rebate"}, bundle, {"rollup-config.901", "b"}, {"of-a-later-release", "1"}}
	require.Equal(t, theirs[:3], theirs.Differing(own.Expected(Params{}.InForce())))
	p := Default()
	require.Equal(t, theirs[1:3], theirs.Differing(own.Expected(p.InForce())))
	p.LagoonBundle = common.Hash{2}
	require.Equal(t, theirs[2:3], theirs.Differing(own.Expected(p.InForce())))
	require.Equal(t, own[1:2], own.Differing(own.Expected(p.InForce())))
}

func TestFingerprint(t *testing.T) {
	of := func(text string) common.Hash {
		h, err := Fingerprint(json.RawMessage(text))
		require.NoError(t, err)
		return h
	}
	require.Equal(t, of(`{"a":[{"c":1}],"b":2}`), of("{\"b\": 2,\r\n\"a\": [{\"c\": 1, \"fork\": null}], \"new\": false}"))
	require.NotEqual(t, of(`{}`), of(`{"fork":0}`))
	require.NotEqual(t, of(`9007199254740992`), of(`9007199254740993`))
}

func TestSyncChainsAsTyped(t *testing.T) {
	for _, typed := range [][]string{
		{"sync-chains=10,901"}, {"sync-chains= 901 , 10,901,"}, {`sync-chains="0x385 10"`}, {"sync-chains=901", "10"}, {"sync-chains=901,", "10", "refunds=off"},
	} {
		p, err := Default().With(typed...)
		require.NoError(t, err, typed)
		require.NoError(t, p.Check())
		require.Equal(t, "10,901", p.SyncChains)
		require.Equal(t, []uint64{10, 901}, p.Synchronous())
		p, err = p.With("sync-chains=")
		require.NoError(t, err)
		require.Equal(t, Default(), p)
		require.Empty(t, p.Synchronous())
	}
}

// The commands of 561d07b read a node's parameters to propose or approve others.
func TestSettingsOfTheRelease(t *testing.T) {
	require.Equal(t, []string{
		"bundles.encrypted", "bundles.followers", LagoonBundle, "max-slot-bytes", "max-subblock-bytes", "max-subblock-items", "refunds", "registry",
		"subblocks-per-slot", SyncChains, "version",
	}, slices.Sorted(maps.Keys(Default().Settings().Map())))
}
