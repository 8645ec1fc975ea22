package devtest

import (
	"bufio"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// Tx is the param of eth_sendTransaction and eth_call.
type Tx map[string]any

// Call makes one.
func Call(to common.Address, data []byte) Tx { return Tx{"to": to, "data": hexutil.Bytes(data)} }

// With returns a copy with another field.
func (tx Tx) With(field string, value any) Tx {
	out := maps.Clone(tx)
	out[field] = value
	return out
}

// Client is one of an RPC.
type Client struct {
	*gethrpc.Client
	URL string
	t   testing.TB
}

// Dial makes a client that ends with the test.
func Dial(t testing.TB, url string) *Client {
	c, err := gethrpc.Dial(url)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return &Client{c, url, t}
}

// Ask returns the result of a call.
func Ask[T any](c *Client, method string, args ...any) (result T) {
	c.t.Helper()
	require.NoError(c.t, c.Call(&result, method, args...), method)
	return result
}

// Do is Ask for a result of any type.
func (c *Client) Do(method string, args ...any) any {
	c.t.Helper()
	return Ask[any](c, method, args...)
}

// Try returns the error of a call.
func (c *Client) Try(method string, args ...any) error { return c.Call(nil, method, args...) }

// Send returns the hash of a transaction, by default of the first account.
func (c *Client) Send(tx Tx) common.Hash {
	c.t.Helper()
	return Ask[common.Hash](c, "eth_sendTransaction", tx)
}

// Receipt is nil for a transaction that waits.
func (c *Client) Receipt(hash common.Hash) *types.Receipt {
	c.t.Helper()
	return Ask[*types.Receipt](c, "eth_getTransactionReceipt", hash)
}

// Succeeded returns the receipt of a transaction that has, without waiting.
func (c *Client) Succeeded(hash common.Hash) *types.Receipt {
	c.t.Helper()
	r := c.Receipt(hash)
	require.NotNil(c.t, r, "the transaction waits")
	require.Equal(c.t, types.ReceiptStatusSuccessful, r.Status)
	return r
}

// Write sends a transaction that has to succeed at once.
func (c *Client) Write(tx Tx) *types.Receipt {
	c.t.Helper()
	return c.Succeeded(c.Send(tx))
}

// Head returns the newest header.
func (c *Client) Head() *types.Header {
	c.t.Helper()
	return Ask[*types.Header](c, "eth_getBlockByNumber", "latest", false)
}

// Count returns that of Counter.
func (c *Client) Count() int {
	c.t.Helper()
	return int(Ask[common.Hash](c, "eth_getStorageAt", Counter.Address, "0x0", "latest").Big().Int64())
}

// Start runs a program until the test ends. It returns when a line of its output matches, with the pattern's first group.
func Start(t testing.TB, cmd *exec.Cmd, pattern string) string {
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	ready := regexp.MustCompile(pattern)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if match := ready.FindStringSubmatch(lines.Text()); match != nil {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return match[1]
		}
	}
	t.Fatalf("%s has ended before it was ready", cmd)
	return ""
}

// ReadyURL is Start's pattern for the root URL of `devnet dev --json`.
const ReadyURL = `^\{"url":"([^"]+)"`
