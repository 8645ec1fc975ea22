package fork

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// largestStored bounds an answer in the cache's file. Any code is smaller, but a whole block or its logs may not be.
const largestStored = 1 << 20

// answer is an origin's to a question that the fork's block hash determines. As JSON it is a line of the cache's file.
type answer struct {
	Question common.Hash        `json:"question"`
	Result   json.RawMessage    `json:"result,omitempty"`
	Revert   *gethrpc.JsonError `json:"revert,omitempty"`
}

// isCertain leaves out null and the empty list, which a provider also says of what it has yet to get, and errors that only mention a revert.
func (a answer) isCertain() bool {
	if a.Revert != nil {
		return a.Revert.Code == codeReverted || strings.HasPrefix(a.Revert.Message, vm.ErrExecutionReverted.Error())
	}
	return a.Result != nil && !isNull(a.Result) && !emptyList.Match(a.Result)
}

const codeReverted = 3

var emptyList = regexp.MustCompile(`^\[\s*\]$`)

func keyOf(method string, args []any) (common.Hash, error) {
	text, err := json.Marshal([]any{method, args})
	return crypto.Keccak256Hash(text), err
}

// CacheFolder returns that of this user, or "" if there is none.
func CacheFolder() string {
	root := os.Getenv("XDG_CACHE_HOME") // Go heeds it only on some systems
	if !filepath.IsAbs(root) {
		root, _ = os.UserCacheDir() // "" without a home
	}
	if root == "" {
		return ""
	}
	return filepath.Join(root, "sharedseq-dev", "forks")
}

// cache has the answers of one origin at one block.
//
// Its file is only appended to, with one write for each answer, so the workers of a test suite can share it.
type cache struct {
	warnings io.Writer

	mu      sync.Mutex
	answers map[common.Hash]answer
	file    *os.File // nil: they last only as long as the process
}

// useFile reads what earlier runs have stored, and stores further answers.
func (c *cache) useFile(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.open(path); err != nil {
		c.giveUpFile(err)
	}
}

func (c *cache) open(path string) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	c.file, err = os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	for lines := bufio.NewReader(c.file); ; {
		line, err := lines.ReadBytes('\n')
		var a answer
		if json.Unmarshal(line, &a) == nil && a.isCertain() { // a crash may have left half a line
			c.answers[a.Question] = a
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (c *cache) giveUpFile(cause error) {
	fmt.Fprintf(c.warnings, "warning: a fork's reads are not cached: %v: set XDG_CACHE_HOME to a folder that can be written\n", cause)
	c.closeFile()
}

func (c *cache) closeFile() {
	if c.file != nil {
		c.file.Close()
	}
	c.file = nil
}

func (c *cache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeFile()
}

func (c *cache) get(question common.Hash) (answer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, known := c.answers[question]
	return a, known
}

// remember keeps an answer only as long as the process.
func (c *cache) remember(a answer) (kept bool) {
	if !a.isCertain() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[a.Question] = a
	return true
}

// store keeps an answer for later runs too.
func (c *cache) store(a answer) {
	if !c.remember(a) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.file == nil || len(a.Result) > largestStored {
		return
	}
	line, err := json.Marshal(a)
	if err == nil {
		_, err = c.file.Write(append([]byte{'\n'}, line...)) // the newline comes first, in case the last write was cut short
	}
	if err != nil {
		c.giveUpFile(err)
	}
}
