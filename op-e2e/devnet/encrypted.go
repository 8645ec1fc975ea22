package devnet

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// Encrypted has the bundle sent in an envelope that an account signs. The devnet needs Config.Encrypted.
func (b *Bundle) Encrypted(sender Account) *Bundle {
	b.sender = &sender
	return b
}

// AwaitKey waits until an operator has a key for encrypted bundles, and trusts it.
func AwaitKey(ctx context.Context, operator *rpc.Client) (key *client.EncryptionKey, err error) {
	err = WaitFor(ctx, "the key for encrypted bundles", func(ctx context.Context) (_ bool, err error) {
		key, err = operator.EncryptionKey(ctx)
		return err == nil, err
	})
	if err != nil {
		return nil, err
	}
	key.TrustOperator()
	return key, nil
}

// SendEncrypted encrypts a bundle to an operator's key, and sends it there.
func SendEncrypted(ctx context.Context, operator *rpc.Client, args rpc.BundleArgs, sender Account) (*rpc.SendResult, error) {
	key, err := AwaitKey(ctx, operator)
	if err != nil {
		return nil, err
	}
	sealed, err := rpc.Encrypt(key, args, sender.Key, 0)
	if err != nil {
		return nil, err
	}
	return operator.SendEncryptedBundle(ctx, sealed)
}
