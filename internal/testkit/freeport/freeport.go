// Package freeport gives devnets and tests local ports that stay theirs while nothing listens on them: before a service
// starts, and while it restarts.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// The range is below the ports that the kernel gives to outgoing connections, and to listeners on port 0. It also ends below
// op-geth's default of 30303, which init refuses for any other listener.
const (
	first     = 20_000
	blockSize = 20
	blocks    = 515
)

// pool hands out the ports of blocks that it has claimed. A claim is a UDP socket on the block's first port: no other
// process gets the same, and it ends with this process.
type pool struct {
	mu     sync.Mutex
	block  int // the next one to try
	claims []net.PacketConn
	left   []int
}

// A random start keeps away from the ports of a process that has just ended, which its peers may still dial.
var own = pool{block: rand.IntN(blocks)}

// Reserve returns a free TCP port. While this process runs, no call in any process returns it again.
func Reserve() (int, error) { return own.reserve() }

// ReserveTwo returns the first of two such ports in a row.
func ReserveTwo() (first int, _ error) { return ReserveRow(2) }

// ReserveRow returns the first of some such ports in a row.
func ReserveRow(count int) (int, error) {
	if count < 1 || count >= blockSize {
		return 0, fmt.Errorf("%d ports in a row: expected 1 to %d", count, blockSize-1)
	}
	for first, last := 0, 0; ; {
		next, err := Reserve()
		if next != last+1 {
			first = next
		}
		if last = next; err != nil || last-first+1 == count {
			return first, err
		}
	}
}

func (p *pool) reserve() (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.left) > 0 || p.claim() {
		port := p.left[0]
		p.left = p.left[1:]
		if l, err := net.Listen("tcp", address(port)); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("no free port from %d to %d: stop other devnets", first, first+blocks*blockSize-1)
}

func (p *pool) claim() bool {
	for range blocks {
		base := first + p.block*blockSize
		p.block = (p.block + 1) % blocks
		claim, err := net.ListenPacket("udp", address(base))
		if err != nil {
			continue
		}
		p.claims = append(p.claims, claim)
		for port := base + 1; port < base+blockSize; port++ {
			p.left = append(p.left, port)
		}
		return true
	}
	return false
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
