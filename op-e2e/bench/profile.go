package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"

	"github.com/ethereum-optimism/optimism/op-service/httputil"
)

// profile writes a CPU profile of the next seconds of one of the system's op-nodes or op-geths, if profiles are wanted.
func (s *system) profile(ctx context.Context, program, name string, seconds int) error {
	if s.profiles == "" {
		return nil
	}
	data, err := get(ctx, fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", s.pprof[program], seconds))
	if err != nil {
		return err
	}
	return writeProfile(s.profiles, s.name+" "+name+" "+program+".pprof", data)
}

func get(ctx context.Context, url string) ([]byte, error) {
	var data bytes.Buffer
	if err := new(httputil.Downloader).Download(ctx, url, &data); err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	return data.Bytes(), nil
}

// profileSelf runs f, and writes a CPU profile of this process meanwhile, if profiles are wanted.
func (c *Config) profileSelf(name string, f func() error) error {
	if c.Profiles == "" {
		return f()
	}
	var data bytes.Buffer
	if err := pprof.StartCPUProfile(&data); err != nil {
		return err
	}
	err := f()
	pprof.StopCPUProfile()
	return errors.Join(err, writeProfile(c.Profiles, name+".pprof", data.Bytes()))
}

func writeProfile(dir, name string, data []byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, strings.NewReplacer(" ", "-", "/", "-", ",", "").Replace(name)), data, 0o644)
}
