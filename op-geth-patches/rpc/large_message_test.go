// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package rpc

import (
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func TestParsingTakesLittleMemory(t *testing.T) {
	failure := func(n int) string { return `{"error":{"data":[` + strings.Repeat(`{"":0},`, n) + `0]}}` }
	for name, text := range map[string]string{ // 4 MiB each
		"many items":  "[" + strings.Repeat("0,", 2<<20) + "0]",
		"one error":   failure(600_000),
		"many errors": "[" + strings.Repeat(failure(1000)+",", 600) + "0]",
	} {
		raw := []byte(text)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		parseMessage(raw)
		runtime.ReadMemStats(&after)
		if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 64 {
			t.Errorf("%s: took %d MiB", name, took)
		}
	}
}

func TestLargeMessagesMeanTheSame(t *testing.T) {
	for _, member := range []string{
		`"method":"a_b","params":[1]`, `"result":null,"error":null`, `"error":{"code":3,"message":"m"}`,
		`"error":{"data":null}`, `"error":{"data":"0x01"}`, `"error":{"data": {"kind":["a",1]}}`,
	} {
		one := `{"jsonrpc":"2.0","id":1,` + member + `}`
		for _, text := range []string{one, "[" + one + "]"} {
			want, wantBatch := parseMessage([]byte(text))
			got, batch := parseMessage([]byte(text + strings.Repeat(" ", 1<<20)))
			if len(got) != 1 || batch != wantBatch {
				t.Fatalf("%s: %d messages, batch %v", text, len(got), batch)
			}
			if e := got[0].Error; e != nil {
				e.Data = e.ErrorData()
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %v", text, got[0])
			}
		}
	}
}
