package rpc

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

//go:generate go run ./internal/gentypes

// Types that the server shares with package client.
//
//nolint:revive // they are explained there
type (
	AgreementStatus = client.AgreementStatus
	AuctionBid      = client.AuctionBid
	Block           = client.Block
	BundleCounts    = client.BundleCounts
	CancelArgs      = client.CancelArgs
	ChainStatus     = client.ChainStatus
	Encrypted       = client.Encrypted
	Error           = client.Error
	ErrorData       = client.ErrorData
	Failure         = client.Failure
	ItemArgs        = client.ItemArgs
	ItemBudget      = client.ItemBudget
	MissingOperator = client.MissingOperator
	Quorum          = client.Quorum
	SendResult      = client.SendResult
	Status          = client.Status
	Trouble         = client.Trouble
	Turn            = client.Turn
	VoteEvidence    = client.VoteEvidence
)

// Constants of package client.
const (
	Namespace         = client.Namespace
	MaxTurns          = client.MaxTurns
	DefaultPoll       = client.DefaultPoll
	CodeInvalidParams = client.CodeInvalidParams
	CodeInternal      = client.CodeInternal
	CodeInvalidBundle = client.CodeInvalidBundle
	CodeExpired       = client.CodeExpired
	CodePoolFull      = client.CodePoolFull
	CodeSenderLimit   = client.CodeSenderLimit
	CodeUnknownBundle = client.CodeUnknownBundle
	CodeBusy          = client.CodeBusy
	CodeUnavailable   = client.CodeUnavailable
	CodeInvalidChange = client.CodeInvalidChange
	CodeCancelled     = client.CodeCancelled
	CodeUnderpriced   = client.CodeUnderpriced
	CodeNotSender     = client.CodeNotSender
	CodeNotPending    = client.CodeNotPending
	CodeSubscription  = client.CodeSubscription
	CodeRate          = client.CodeRate
)

// ErrorCode returns the code of an error that a Client returned, 0 if it has none.
func ErrorCode(err error) int { return client.ErrorCode(err) }
