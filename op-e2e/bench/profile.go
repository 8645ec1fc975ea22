package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
)

// profile writes a CPU profile of the next seconds of one of the system's op-nodes or op-geths, if profiles are wanted.
func (s *system) profile(ctx context.Context, program, name string, seconds int) error {
	if s.profiles == "" {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", s.pprof[program], seconds), nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return errors.Join(fmt.Errorf("profile: %s: %.200q", res.Status, data), err)
	}
	return writeProfile(s.profiles, s.name+" "+name+" "+program+".pprof", data)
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
