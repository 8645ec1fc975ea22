package service

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// listeners receive each committed subblock, one after the other.
type listeners []slots.Listener

func (l listeners) SubblockCommitted(c slots.Committed) {
	for _, to := range l {
		to.SubblockCommitted(c)
	}
}

// serveStreams opens the Subblocks streams of the chains, if there are to be any.
func (sh *shared) serveStreams() error {
	if sh.cfg.Streams.ListenAddr == "" {
		return nil
	}
	socket := stream.NewSocket(stream.SocketConfig{}, sh.feed, sh.rpcConfig.Chains, sh.log)
	addr, err := sh.servers.serve(sh.cfg.Streams, socket)
	if err != nil {
		return err
	}
	sh.streamURL = "ws://" + addr
	sh.log.Info("Started Subblocks streams", "url", sh.streamURL, "path", "/<chain ID>")
	return nil
}
