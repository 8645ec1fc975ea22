package command

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// median returns that of some runs, in milliseconds. Each is prepared outside its time.
func median(runs int, prepare func() (timed func())) float64 {
	took := make([]time.Duration, runs)
	for i := range took {
		timed := prepare()
		began := time.Now()
		timed()
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	return took[runs/2].Seconds() * 1000
}

// cpuTime is that of a process so far, on Linux.
func cpuTime(b *testing.B, cmd *exec.Cmd) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", cmd.Process.Pid))
	require.NotEmpty(b, threads)
	for _, file := range threads {
		var ran time.Duration
		text, _ := os.ReadFile(file)
		fmt.Sscan(string(text), &ran)
		sum += ran
	}
	return sum
}

// write is a send and its receipt. anvil mines a moment after it has answered.
// On a busy machine it may never give the receipt.
func write(b *testing.B, c *devtest.Client, tx devtest.Tx) {
	hash, sent := c.Send(tx), time.Now()
	for c.Receipt(hash) == nil {
		if time.Since(sent) > 10*time.Second {
			b.Fatalf("%s has no receipt for %s: run the benchmark again", c.URL, hash)
		}
		runtime.Gosched()
	}
}

// BenchmarkBesideAnvil measures bin/sharedseq-dev with two chains.
func BenchmarkBesideAnvil(b *testing.B) {
	const idle = 10 * time.Second
	launch := [2]func() (*devtest.Client, *exec.Cmd){
		func() (*devtest.Client, *exec.Cmd) {
			cmd := exec.Command(root+"/bin/sharedseq-dev", "--json", "--port=0")
			return devtest.Dial(b, devtest.Start(b, cmd, devtest.ReadyURL)+"/eth/901"), cmd
		},
		func() (*devtest.Client, *exec.Cmd) { return startAnvil(b) },
	}
	var nodes [2]*devtest.Client
	var processes [2]*exec.Cmd
	fmt.Printf("%-24s %8s %8s %6s\n", "ms, medians", "ours", "anvil", "ratio")
	row := func(what string, measure func(i int) float64) {
		ours, theirs := measure(0), measure(1)
		fmt.Printf("%-24s %8.2f %8.2f %6.1f\n", what, ours, theirs, ours/theirs)
	}
	row("until it is ready", func(i int) float64 {
		return median(5, func() func() { return func() { nodes[i], processes[i] = launch[i]() } })
	})
	row("CPU in an idle second", func(i int) float64 {
		nodes[i].Head()
		before := cpuTime(b, processes[i])
		time.Sleep(idle)
		return 1000 * float64(cpuTime(b, processes[i])-before) / float64(idle)
	})
	row("local write", func(i int) float64 {
		nodes[i].Do("anvil_setCode", devtest.Counter.Address, hexutil.Bytes(devtest.Counter.Code))
		return median(200, func() func() { return func() { write(b, nodes[i], countHere) } })
	})
	row("revert of five writes", func(i int) float64 {
		return median(30, func() func() {
			id := nodes[i].Do("evm_snapshot")
			for range 5 {
				write(b, nodes[i], countHere)
			}
			time.Sleep(50 * time.Millisecond) // after a revert right upon a receipt, anvil may not mine the next send
			return func() { nodes[i].Do("evm_revert", id) }
		})
	})
	home, there := nodes[0], devtest.Dial(b, strings.TrimSuffix(nodes[0].URL, "901")+"902")
	home.Do("anvil_reset")
	deploy(home, 902)
	deploy(there)
	fmt.Printf("%-24s %8.2f\n", "remote write", median(100, func() func() { return func() { write(b, home, countOnB) } }))
	require.Equal(b, 100, there.Count())
}

// BenchmarkForkBesideAnvil measures bin/sharedseq-dev with two forks, whose origins are 50 ms away, and anvil with one.
func BenchmarkForkBesideAnvil(b *testing.B) {
	const remoteWrites = 2000
	var flags []string
	var origins []*origin
	for _, id := range []uint64{901, 902} {
		o := newOrigin(b, anvilChain(b, id, 1_000_000, 1_750_000_000))
		o.fail(func(http.ResponseWriter, *call) bool {
			time.Sleep(50 * time.Millisecond)
			return false
		})
		origins, flags = append(origins, o), append(flags, "--fork="+o.at(o.pinned.Number))
	}
	var home *devtest.Client
	ours := median(5, func() func() {
		cmd := exec.Command(root+"/bin/sharedseq-dev", append(flags, "--json", "--port=0")...)
		cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+b.TempDir())
		return func() { home = devtest.Dial(b, devtest.Start(b, cmd, devtest.ReadyURL)+"/eth/901") }
	})
	theirs := median(5, func() func() {
		return func() {
			startAnvil(b, "--fork-url="+origins[0].url, fmt.Sprint("--fork-block-number=", uint64(origins[0].pinned.Number)))
		}
	})
	fmt.Printf("%-32s %8s %8s %6s\n", "ms, medians", "ours", "anvil", "ratio")
	fmt.Printf("%-32s %8.2f %8.2f %6.1f\n", "until a fork is ready", ours, theirs, ours/theirs)

	home.Write(devtest.Call(intent.RouterV2, devtest.Encode("makeProxy(uint256,address)", 902, devtest.Counter.Address)))
	writes := func(tx devtest.Tx) float64 {
		return median(100, func() func() { return func() { write(b, home, tx) } })
	}
	local, remote := writes(countHere), writes(countOnB)
	for range remoteWrites - 100 {
		write(b, home, countOnB)
	}
	laterLocal, laterRemote := writes(countHere), writes(countOnB)
	fmt.Printf("%-32s %8s %8s %6s\n", fmt.Sprintf("after %d remote writes", remoteWrites), "then", "at first", "ratio")
	fmt.Printf("%-32s %8.2f %8.2f %6.1f\n", "local write", laterLocal, local, laterLocal/local)
	fmt.Printf("%-32s %8.2f %8.2f %6.1f\n", "remote write", laterRemote, remote, laterRemote/remote)
}
