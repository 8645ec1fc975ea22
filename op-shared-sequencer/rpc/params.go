package rpc

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Params are read as client/params.go describes.

// UnmarshalJSON reads the param of sharedseq_sendBundle, also from a file.
func (a *BundleArgs) UnmarshalJSON(data []byte) error {
	read := toClient(a)
	if err := read.UnmarshalJSON(data); err != nil {
		return err
	}
	*a = fromClient(&read)
	return nil
}

// hashParam is a hash as a param.
type hashParam common.Hash

// UnmarshalJSON implements json.Unmarshaler.
func (h *hashParam) UnmarshalJSON(data []byte) error { return input.JSON(data, (*common.Hash)(h)) }

// dataParam are bytes as a param.
type dataParam []byte

// UnmarshalJSON implements json.Unmarshaler.
func (d *dataParam) UnmarshalJSON(data []byte) error { return input.JSON(data, (*hexutil.Bytes)(d)) }

// UnmarshalJSON implements json.Unmarshaler.
func (f *BundleFilter) UnmarshalJSON(data []byte) error {
	type plain BundleFilter
	return input.Open(data, (*plain)(f), "bundleHash")
}

// UnmarshalJSON implements json.Unmarshaler.
func (f *ReceiptFilter) UnmarshalJSON(data []byte) error {
	type plain ReceiptFilter
	v := struct {
		*plain
		ChainID input.Number `json:"chainId"`
	}{plain: (*plain)(f)}
	err := input.Open(data, &v, "chainId", "transactionHashes")
	f.ChainID = hexutil.Uint64(v.ChainID)
	return err
}
