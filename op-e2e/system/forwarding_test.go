package system

import (
	"encoding/json"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// startReplica runs upstream's op-node and op-geth for chain A, as docs/followers.md says. It never reads a batch, and has missed all
// gossip so far. So only the follower's client can give it the chain.
func (s *site) startReplica(follower string) *ethclient.Client {
	var card struct{ Enodes map[uint64]string }
	var self struct{ PeerID string }
	require.NoError(s.t, json.Unmarshal([]byte(s.read(follower+"/card.json")), &card))
	require.NoError(s.t, json.Unmarshal([]byte(s.must("op-shared-sequencer admin --dir "+follower+" 901 opp2p_self")), &self))
	s.must(fmt.Sprintf(`stock-op-geth init --datadir replica chains/%s && printf '[Node.P2P]\nListenAddr = ""\nStaticNodes = [%q]\n' >replica/peers.toml && printf %%064d 1 >replica/jwt`,
		genesis.L2File(chainA), card.Enodes[chainA]))
	public, node := s.twoPorts(), s.twoPorts()
	s.startAs("replica's client", fmt.Sprintf("env SSL_CERT_FILE=%s/tls.crt stock-op-geth --datadir replica --config replica/peers.toml --networkid 901 --syncmode full --nodiscover --nat none "+
		"--ipcdisable --http --http.port %d --authrpc.port %d --authrpc.jwtsecret replica/jwt --rollup.sequencerhttp https://localhost:%d/eth/901 --rollup.txpool.enable-admission",
		follower, public, public+1, s.ports[follower]["rpc"]))
	replica, err := ethclient.Dial(localURL(public))
	require.NoError(s.t, err)
	s.until("the replica's client", func() error { _, err := replica.ChainID(s.ctx); return err })
	s.startAs("replica", fmt.Sprintf("stock-op-node --l1 $OP_SHARED_SEQUENCER_L1 --l1.beacon $OP_SHARED_SEQUENCER_L1_BEACON --verifier.l1-confs 100000 "+
		"--l2 %s --l2.jwt-secret replica/jwt --l2.enginekind geth --rollup.config chains/%s --rollup.l1-chain-config chains/%s --interop.dependency-set chains/%s "+
		"--rpc.addr 127.0.0.1 --rpc.port %d --p2p.listen.ip 127.0.0.1 --p2p.listen.tcp %d --p2p.no-discovery --p2p.bootnodes= --p2p.static /ip4/127.0.0.1/tcp/%d/p2p/%s",
		localURL(public+1), genesis.RollupFile(chainA), genesis.L1File, genesis.DepSetFile, node, node+1, s.ports[follower]["gossip"], self.PeerID))
	return replica
}

func (s *site) until(what string, works func() error) {
	s.t.Helper()
	for err := works(); err != nil; err = works() {
		require.True(s.t, generator.Sleep(s.ctx, time.Second), "waiting for %s in %s: %v", what, s.dir, err)
	}
}

// servesReplica has a wallet at a replica send a transfer, and a remote call that it then replaces.
func (s *site) servesReplica(follower string) {
	t, replica := s.t, s.startReplica(follower)
	defer s.stop("replica", "replica's client")
	wallet := devnet.MustUser(9)
	send := func(tx devnet.Tx, nonce uint64, gwei int64) common.Hash {
		tx.Nonce, tx.Tip, tx.FeeCap = nonce, big.NewInt(gwei*params.GWei), big.NewInt(20*gwei*params.GWei)
		signed, err := wallet.Sign(tx)
		require.NoError(t, err)
		require.NoError(t, replica.SendTransaction(s.ctx, signed))
		return signed.Hash()
	}
	mined := func(hash common.Hash) {
		s.until("a receipt at the replica", func() error { _, err := replica.TransactionReceipt(s.ctx, hash); return err })
	}
	transfer, payee := devnet.Transfer(chainA, 0, common.Address{0xa}, common.Big1), common.Address{0xb}
	remote := func(wei int64) devnet.Tx {
		return devnet.There(chainA, devnet.Transfer(chainB, 0, payee, big.NewInt(wei)))
	}
	mined(send(transfer, 0, 1))

	first := send(remote(1), 2, 1) // it waits behind a gap
	_, pending, err := replica.TransactionByHash(s.ctx, first)
	require.True(t, pending, "the replica keeps it: %v", err)
	second := send(remote(2), 2, 2)
	send(transfer, 1, 1)
	mined(second)
	other, err := ethclient.Dial(localURL(s.ports[follower]["geth-http"] + 1))
	require.NoError(t, err)
	receipt, err := replica.TransactionReceipt(s.ctx, second)
	require.NoError(t, err)
	var paid *big.Int
	s.until("the same slot's block of chain B", func() (err error) { paid, err = other.BalanceAt(s.ctx, payee, receipt.BlockNumber); return err })
	require.EqualValues(t, 2, paid.Int64())
}
