// Package keyfile reads and writes private keys in files, plain or under a password. Protected ones are
// in go-ethereum's keystore format (version 3: scrypt, AES-128-CTR, a MAC over the cipher
// text), which wallets and op-geth read too. Errors never hold any of a key or a password.
package keyfile

import (
	"bytes"
	"crypto/ecdsa"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/keystore"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/google/uuid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxBytes is the largest file that is read.
const maxBytes = 64 << 10

var (
	// ErrProtected: a key is protected and no password was given.
	ErrProtected = errors.New("protected by a password, and none was given")
	// ErrWrongPassword: a password does not open a key.
	ErrWrongPassword = errors.New("wrong password, or the file was changed")
	// ErrRemote: a file has no key, but names the signer that has it.
	ErrRemote = errors.New("names a remote signer, and the key itself is needed here")
)

// Password opens protected keys. Empty: keys are plain. However it is printed, it is not shown.
type Password string

const hidden = "(hidden)"

func (Password) String() string               { return hidden }
func (Password) GoString() string             { return hidden }
func (Password) LogValue() slog.Value         { return slog.StringValue(hidden) }
func (Password) MarshalText() ([]byte, error) { return []byte(hidden), nil }

// ReadPassword reads a password: the first line of a file. Errors: input.ErrEncoding.
func ReadPassword(path string) (Password, error) {
	data, err := input.File(path, maxBytes)
	if errors.Is(err, input.ErrEncoding) {
		err = fmt.Errorf("%w; put keys that were protected with this very file under the new one with keys protect --from-password-file %s", err, path)
	}
	if err != nil {
		return "", err
	}
	return firstLine(path, data)
}

// ReadFormerPassword is for keys that get another password. Some keys may be under a password from a
// file in UTF-16, which ReadPassword refuses: that password is the bytes of the first line.
func ReadFormerPassword(path string) (Password, error) {
	password, err := ReadPassword(path)
	if !errors.Is(err, input.ErrEncoding) {
		return password, err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	return firstLine(path, data)
}

func firstLine(path string, data []byte) (Password, error) {
	line, _, _ := strings.Cut(string(data), "\n")
	if line = strings.TrimSuffix(line, "\r"); line == "" {
		return "", fmt.Errorf("%s: its first line is empty: expected a password", path)
	}
	return Password(line), nil
}

// Cost is how much work a guess of the password is.
type Cost struct{ N, P int }

var (
	// Standard takes about a second and 256 MB.
	Standard = Cost{keystore.StandardScryptN, keystore.StandardScryptP}
	// Light takes about 100 ms and 4 MB.
	Light = Cost{keystore.LightScryptN, keystore.LightScryptP}
)

// Seal encrypts a secret.
func Seal(secret []byte, password Password, cost Cost) (*keystore.CryptoJSON, error) {
	if password == "" {
		return nil, errors.New("an empty password protects nothing")
	}
	sealed, err := keystore.EncryptDataV3(secret, []byte(password), cost.N, cost.P)
	return &sealed, err
}

// Open decrypts what Seal made. Errors: ErrProtected, ErrWrongPassword.
func Open(sealed *keystore.CryptoJSON, password Password) ([]byte, error) {
	if password == "" {
		return nil, ErrProtected
	}
	secret, err := keystore.DecryptDataV3(*sealed, string(password))
	return secret, decryptError(err)
}

// decryptError replaces the keystore's error for a wrong password.
func decryptError(err error) error {
	if errors.Is(err, keystore.ErrDecrypt) {
		return ErrWrongPassword
	}
	return err
}

// Protected says whether a file's content, as input.File gives it, is a protected key: JSON with the
// member crypto.
func Protected(data []byte) bool {
	var v struct {
		Crypto json.RawMessage `json:"crypto"`
	}
	return json.Unmarshal(data, &v) == nil && len(v.Crypto) > 0
}

// Remote says whether a file's content names a remote signer: JSON with the member signer. Its reader checks the syntax.
func Remote(data []byte) bool { return bytes.Contains(data, []byte(`"signer"`)) && !Protected(data) }

// Read reads a secp256k1 key: hex, or protected. For a plain key the password is ignored.
// Errors: fs.ErrNotExist, ErrProtected, ErrWrongPassword, ErrRemote.
func Read(path string, password Password) (*ecdsa.PrivateKey, error) {
	data, err := input.File(path, maxBytes)
	if err != nil {
		return nil, err
	}
	if Remote(data) {
		return nil, fmt.Errorf("%s %w", path, ErrRemote)
	}
	if !Protected(data) {
		return Parse(string(data))
	}
	if password == "" {
		return nil, fmt.Errorf("%s is %w", path, ErrProtected)
	}
	key, err := keystore.DecryptKey(data, string(password))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, decryptError(err))
	}
	return key.PrivateKey, nil
}

// Address is that of the key in a file, for which no password is needed.
func Address(path string) (common.Address, error) {
	data, err := input.File(path, maxBytes)
	if err != nil {
		return common.Address{}, err
	}
	if Protected(data) || Remote(data) {
		var v struct {
			Address string `json:"address"`
		}
		if err := json.Unmarshal(data, &v); err != nil {
			return common.Address{}, fmt.Errorf("%s: %w", path, err)
		}
		address, err := input.ParseAddress(v.Address)
		if err != nil {
			return common.Address{}, fmt.Errorf("%s: %w", path, err)
		}
		return address, nil
	}
	key, err := Parse(string(data))
	if err != nil {
		return common.Address{}, fmt.Errorf("%s: %w", path, err)
	}
	return crypto.PubkeyToAddress(key.PublicKey), nil
}

// Parse reads a plain key.
func Parse(text string) (*ecdsa.PrivateKey, error) {
	key, err := crypto.HexToECDSA(strings.TrimPrefix(strings.TrimSpace(text), "0x"))
	if err != nil {
		return nil, errors.New("not a private key: expected 32 bytes in hex, between 1 and the order of secp256k1")
	}
	return key, nil
}

// Encode is a secp256k1 key as Read takes it: protected, or plain without a password.
func Encode(key *ecdsa.PrivateKey, password Password, cost Cost) ([]byte, error) {
	if password == "" {
		return []byte(hex.EncodeToString(crypto.FromECDSA(key)) + "\n"), nil
	}
	id, err := uuid.NewRandom()
	if err != nil {
		return nil, err
	}
	k := &keystore.Key{Id: id, Address: crypto.PubkeyToAddress(key.PublicKey), PrivateKey: key}
	return keystore.EncryptKey(k, string(password), cost.N, cost.P)
}

// Create writes a file that only its owner can read, synced. One that is there is never
// overwritten. Errors: fs.ErrExist.
func Create(path string, data []byte) error { return durable.Create(path, data) }

// Replace writes a file whole or not at all.
func Replace(path string, data []byte) error { return durable.Replace(durable.OS{}, path, data) }
