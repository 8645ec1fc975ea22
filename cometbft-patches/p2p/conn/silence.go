package conn

import "time"

const (
	// heartbeat is the time between two pings. Unpatched peers answer them too.
	heartbeat = 2 * time.Second
	// maxSilence is when a peer counts as lost. Until then the switch refuses its new connection.
	maxSilence = 10 * time.Second
)

// expectPacket bounds the next read. Unlike the pong timeout, that also ends a connection whose writes are blocked.
func (c *MConnection) expectPacket() {
	_ = c.conn.SetReadDeadline(time.Now().Add(maxSilence)) // if it is closed, the read fails
}
