package trouble

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBook(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	b := NewBook(func() time.Time { return now })
	require.NoError(t, b.Written("ledger", nil))
	other := errors.New("the record does not extend the ledger")
	require.ErrorIs(t, b.Written("ledger", other), other)
	require.Empty(t, b.Now(), "that is not the disk's fault")

	full := fmt.Errorf("append: %w", &fs.PathError{Op: "write", Path: "/secret/place", Err: syscall.ENOSPC})
	require.ErrorIs(t, b.Written("ledger", full), syscall.ENOSPC)
	since := now
	now = now.Add(time.Second)
	require.True(t, b.Answered("l1.example", false))
	require.False(t, b.Answered("l1.example", false), "known already")
	require.Error(t, b.Written("ledger", full))
	require.Error(t, b.Written("ledger", other))
	require.Equal(t, []Trouble{
		{Kind: Disk, What: "ledger", Reason: "no space left on device", Since: since, Times: 2},
		{Kind: L1, What: "l1.example", Reason: "it does not answer", Since: now, Times: 2},
	}, b.Now())
	require.NoError(t, b.Written("ledger", nil))
	require.True(t, b.Answered("l1.example", true))
	require.False(t, b.Answered("l1.example", true))
	require.Empty(t, b.Now())

	b.Judged("901", "gives no verdict")
	b.Judged("901", "is behind the chain")
	require.Len(t, b.Now(), 1)
	require.Equal(t, "the second client of chain 901 is behind the chain since 2027-01-15 08:00:01 UTC", b.Now()[0].Text())
	b.Judged("901", "")
	require.Empty(t, b.Now())
}

func TestReport(t *testing.T) {
	t.Parallel()
	b := NewBook(time.Now)
	for _, kind := range []Kind{L1, Beacon, Origins, "of a later release"} {
		require.True(t, b.Report(kind, "901", "it began"))
		require.False(t, b.Report(kind, "901", "it goes on"))
		require.False(t, b.Report(kind, "902", ""))
		require.Len(t, b.Now(), 1)
		require.Equal(t, "it goes on", b.Now()[0].Text(), kind)
		require.True(t, b.Report(kind, "901", ""))
		require.Empty(t, b.Now())
	}
}
