package signing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/accounts/keystore"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Files in a node's directory. Keys are in config; files that change are in data.
const (
	NodeKeyFile     = "config/node_key.json"
	VoteKeyFile     = "config/priv_validator_key.json"
	VoteStateFile   = "data/priv_validator_state.json"
	SignerStateFile = "data/subblock_sign_state"
	statementFile   = "data/statement_sign_state"
	EvidenceFile    = "data/subblock_evidence"
	addressBook     = "config/addrbook.json" // CometBFT writes it and nobody reads it
)

// maxKeyFile bounds the size of each of these files that is JSON.
const maxKeyFile = 1 << 20

// Keys of a node, without their secrets.
type Keys struct {
	NodeID       string
	ConsensusKey operators.ConsensusKey
	Protected    bool
}

// Protection is how new consensus keys are written: plain without a password.
type Protection struct {
	Password keyfile.Password
	Cost     keyfile.Cost
}

// InitKeys creates plain keys, unless there are some.
func InitKeys(dir string) (Keys, error) {
	if keys, err := ReadKeys(dir); err == nil || !errors.Is(err, os.ErrNotExist) {
		return keys, err
	}
	if _, _, err := LoadKeys(dir, Protection{}); err != nil {
		return Keys{}, err
	}
	return ReadKeys(dir)
}

// CreateKeys creates keys. Errors: os.ErrExist.
func CreateKeys(dir string, p Protection) (Keys, error) {
	key, err := encodeVoteKey(ed25519.GenPrivKey(), p)
	if err != nil {
		return Keys{}, err
	}
	return createKeys(dir, key, &privval.FilePVLastSignState{})
}

// ImportKeys puts an existing consensus key or a reference to one, with the state of its votes, into a directory.
func ImportKeys(dir string, key, state []byte, open keyfile.Password, p Protection) (Keys, error) {
	key, err := recodeVoteKey(key, open, p)
	if err != nil {
		return Keys{}, fmt.Errorf("the consensus key: %w", err)
	}
	last := new(privval.FilePVLastSignState)
	if state != nil {
		if err := cmtjson.Unmarshal(state, last); err != nil {
			return Keys{}, fmt.Errorf("the state of its votes: %w", err)
		}
	}
	return createKeys(dir, key, last)
}

func createKeys(dir string, key []byte, last *privval.FilePVLastSignState) (Keys, error) {
	for _, file := range []string{VoteKeyFile, VoteStateFile} {
		if _, err := os.Lstat(filepath.Join(dir, file)); err == nil {
			return Keys{}, fmt.Errorf("consensus keys in %s: %s: %w", dir, file, os.ErrExist)
		}
	}
	if err := makeDirs(dir); err != nil {
		return Keys{}, err
	}
	if _, err := p2p.LoadOrGenNodeKey(filepath.Join(dir, NodeKeyFile)); err != nil {
		return Keys{}, fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	if err := writeVote(dir, key, last); err != nil {
		return Keys{}, fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	return ReadKeys(dir)
}

// writeVote writes the state first: a key without a state is refused by LoadKeys.
func writeVote(dir string, key []byte, last *privval.FilePVLastSignState) error {
	if err := writeVoteState(dir, last); err != nil {
		return err
	}
	return keyfile.Create(filepath.Join(dir, VoteKeyFile), key)
}

func writeVoteState(dir string, last *privval.FilePVLastSignState) error {
	state, err := cmtjson.MarshalIndent(last, "", "  ")
	if err != nil {
		return err
	}
	return keyfile.Create(filepath.Join(dir, VoteStateFile), state)
}

// ReadKeys reads the public parts of the keys. Errors: os.ErrNotExist.
func ReadKeys(dir string) (Keys, error) {
	fail := func(err error) (Keys, error) { return Keys{}, fmt.Errorf("consensus keys in %s: %w", dir, err) }
	data, err := input.File(filepath.Join(dir, VoteKeyFile), maxKeyFile)
	if err != nil {
		return fail(err)
	}
	var public struct {
		PubKey crypto.PubKey `json:"pub_key"`
	}
	if keyfile.Remote(data) {
		remote, err := decodeReference(data)
		if err != nil {
			return fail(err)
		}
		public.PubKey = remote.PubKey
	} else if err := cmtjson.Unmarshal(data, &public); err != nil {
		return fail(fmt.Errorf("%s: %w", VoteKeyFile, err))
	}
	if _, ok := public.PubKey.(ed25519.PubKey); !ok {
		return fail(fmt.Errorf("%s has no ed25519 key", VoteKeyFile))
	}
	node, err := ReadNodeKey(dir)
	if err != nil {
		return Keys{}, err
	}
	keys := Keys{NodeID: string(node.ID()), Protected: keyfile.Protected(data)}
	copy(keys.ConsensusKey[:], public.PubKey.Bytes())
	return keys, nil
}

// ReadNodeKey reads the key that peers know a node by.
func ReadNodeKey(dir string) (*p2p.NodeKey, error) {
	key := new(p2p.NodeKey)
	if err := readJSON(filepath.Join(dir, NodeKeyFile), key); err != nil {
		return nil, fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	return key, nil
}

// CheckKeys says whether a node can start with the keys.
func CheckKeys(dir string, password keyfile.Password) error {
	if _, err := ReadKeys(dir); err != nil { // LoadKeys would create missing keys
		return err
	}
	_, _, err := LoadKeys(dir, Protection{Password: password})
	return err
}

// ProtectKeys changes the password of the consensus key.
func ProtectKeys(dir string, old keyfile.Password, p Protection) error {
	path := filepath.Join(dir, VoteKeyFile)
	data, err := input.File(path, maxKeyFile)
	if err != nil {
		return fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	if data, err = recodeVoteKey(data, old, p); err != nil {
		return fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	return keyfile.Replace(path, data)
}

// recodeVoteKey leaves a reference as it is.
func recodeVoteKey(data []byte, old keyfile.Password, p Protection) ([]byte, error) {
	if keyfile.Remote(data) {
		_, err := decodeReference(data)
		return data, err
	}
	key, err := decodeVoteKey(data, old)
	if err != nil {
		return nil, err
	}
	return encodeVoteKey(key, p)
}

func decodeReference(data []byte) (v *remotekey.Validator, err error) {
	var ref remotekey.Reference
	if err = input.JSON(data, &ref); err == nil {
		v, err = ref.Validator()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", VoteKeyFile, err)
	}
	return v, nil
}

// voteKey is the form of VoteKeyFile: CometBFT's form, or with crypto instead of priv_key if a password
// protects it.
type voteKey struct {
	Address crypto.Address  `json:"address"`
	PubKey  json.RawMessage `json:"pub_key"`
	// One of the two.
	PrivKey json.RawMessage      `json:"priv_key,omitempty"`
	Crypto  *keystore.CryptoJSON `json:"crypto,omitempty"`
}

func encodeVoteKey(key ed25519.PrivKey, p Protection) ([]byte, error) {
	if p.Password == "" {
		return cmtjson.MarshalIndent(privval.FilePVKey{Address: key.PubKey().Address(), PubKey: key.PubKey(), PrivKey: key}, "", "  ")
	}
	public, err := cmtjson.Marshal(key.PubKey())
	if err != nil {
		return nil, err
	}
	sealed, err := keyfile.Seal(key.Bytes(), p.Password, p.Cost)
	if err != nil {
		return nil, err
	}
	return json.MarshalIndent(voteKey{Address: key.PubKey().Address(), PubKey: public, Crypto: sealed}, "", "  ")
}

func decodeVoteKey(data []byte, password keyfile.Password) (ed25519.PrivKey, error) {
	if !keyfile.Protected(data) {
		var plain privval.FilePVKey
		if err := cmtjson.Unmarshal(data, &plain); err != nil {
			return nil, fmt.Errorf("%s: not a key of CometBFT", VoteKeyFile) // the error could hold some of it
		}
		key, ok := plain.PrivKey.(ed25519.PrivKey)
		if !ok {
			return nil, fmt.Errorf("%s has no ed25519 key", VoteKeyFile)
		}
		return key, nil
	}
	var v voteKey
	if err := json.Unmarshal(data, &v); err != nil {
		return nil, fmt.Errorf("%s: %w", VoteKeyFile, err)
	}
	secret, err := keyfile.Open(v.Crypto, password)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", VoteKeyFile, err)
	}
	if len(secret) != ed25519.PrivateKeySize {
		return nil, fmt.Errorf("%s has a key of %d bytes, expected %d", VoteKeyFile, len(secret), ed25519.PrivateKeySize)
	}
	key := ed25519.PrivKey(secret)
	if !bytes.Equal(key.PubKey().Address(), v.Address) {
		return nil, fmt.Errorf("%s has an address that is not that of its key", VoteKeyFile)
	}
	return key, nil
}

func makeDirs(dir string) error {
	for _, sub := range []string{"config", "data"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o700); err != nil {
			return fmt.Errorf("consensus keys in %s: %w", dir, err)
		}
	}
	return nil
}

// LoadKeys reads the keys, and creates them if the directory has none. CometBFT's own function for
// that ends the process after an error.
func LoadKeys(dir string, p Protection) (*p2p.NodeKey, *VoteKey, error) {
	fail := func(err error) (*p2p.NodeKey, *VoteKey, error) {
		return nil, nil, fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	if err := makeDirs(dir); err != nil {
		return nil, nil, err
	}
	node, err := loadNodeKey(filepath.Join(dir, NodeKeyFile))
	if err != nil {
		return fail(err)
	}
	keyPath, statePath := filepath.Join(dir, VoteKeyFile), filepath.Join(dir, VoteStateFile)
	var state privval.FilePVLastSignState
	data, err := input.File(keyPath, maxKeyFile)
	if errors.Is(err, os.ErrNotExist) {
		if _, err := os.Stat(statePath); err == nil {
			return fail(fmt.Errorf("%s is missing and the state of its votes is there: restore it, or move both away for a new operator", VoteKeyFile))
		}
		key := ed25519.GenPrivKey()
		if data, err = encodeVoteKey(key, p); err == nil {
			err = writeVote(dir, data, &state)
		}
		if err != nil {
			return fail(err)
		}
		return node, &VoteKey{FilePV: privval.NewFilePV(key, keyPath, statePath)}, nil
	}
	if err != nil {
		return fail(err)
	}
	vote, err := openVoteKey(dir, data, p.Password)
	if err != nil {
		return fail(err)
	}
	if err := readJSON(statePath, &state); err != nil {
		return fail(fmt.Errorf("the state of the votes: %w. Without it this operator could vote twice. Restore it from this disk, not from an old copy", err))
	}
	vote.LastSignState.Height, vote.LastSignState.Round, vote.LastSignState.Step = state.Height, state.Round, state.Step
	vote.LastSignState.Signature, vote.LastSignState.SignBytes = state.Signature, state.SignBytes
	return node, vote, nil
}

// VoteKey is a consensus key with the record of its last signature. A remote one has no PrivKey.
type VoteKey struct {
	*privval.FilePV
	remote *remotekey.Validator
}

func openVoteKey(dir string, data []byte, password keyfile.Password) (*VoteKey, error) {
	statePath := filepath.Join(dir, VoteStateFile)
	if !keyfile.Remote(data) {
		key, err := decodeVoteKey(data, password)
		if err != nil {
			return nil, err
		}
		return &VoteKey{FilePV: privval.NewFilePV(key, filepath.Join(dir, VoteKeyFile), statePath)}, nil
	}
	remote, err := decodeReference(data)
	if err != nil {
		return nil, err
	}
	record := privval.NewFilePV(ed25519.GenPrivKey(), "", statePath) // nothing else gives a record its path
	record.Key = privval.FilePVKey{Address: remote.PubKey.Address(), PubKey: remote.PubKey}
	files, err := os.ReadDir(filepath.Dir(statePath))
	if err == nil && len(files) == 0 { // a reference alone makes a new node
		err = writeVoteState(dir, &record.LastSignState)
	}
	return &VoteKey{record, remote}, err
}

type voter interface {
	SignVote(chainID string, vote *cmtproto.Vote) error
	SignProposal(chainID string, proposal *cmtproto.Proposal) error
}

func (k *VoteKey) voter() voter {
	if k.remote != nil {
		return remoteVoter{k}
	}
	return k.FilePV
}

func (k *VoteKey) record(at position, message, signature []byte) (err error) {
	last := &k.LastSignState
	defer func() { // CometBFT panics when it cannot write
		if p := recover(); p != nil {
			last.SignBytes, last.Signature = nil, nil // or it would be repeated without a record
			err = fmt.Errorf("%s: %v", VoteStateFile, p)
		}
	}()
	last.Height, last.Round, last.Step = at.height, at.round, at.step
	last.SignBytes, last.Signature = message, signature
	last.Save()
	return nil
}

// loadNodeKey reads the key, and creates it if there is none.
func loadNodeKey(path string) (*p2p.NodeKey, error) {
	key := new(p2p.NodeKey)
	if err := readJSON(path, key); !errors.Is(err, os.ErrNotExist) {
		return key, err
	}
	return p2p.LoadOrGenNodeKey(path)
}

func readJSON(path string, v any) error {
	data, err := input.File(path, maxKeyFile)
	if err != nil {
		return err
	}
	if err := cmtjson.Unmarshal(data, v); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
