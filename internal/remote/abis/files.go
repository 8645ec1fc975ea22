package abis

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"unicode/utf16"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// walker reads the JSON files below a folder, and follows symlinks.
type walker struct {
	visited map[string]bool // folders by their real paths, as links can form a cycle
	take    func(text []byte)
}

func (w walker) walk(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil || w.visited[dir] {
		return err
	}
	w.visited[dir] = true
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Name() == "build-info" || entry.Name() == "node_modules" {
			continue
		}
		if err := w.visit(filepath.Join(dir, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (w walker) visit(path string) error {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return w.walk(path)
	case filepath.Ext(path) != ".json" || os.IsNotExist(err): // editors lock a file with a link to nowhere
		return nil
	case err != nil || !info.Mode().IsRegular():
		return err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, err := input.Text(fromUTF16(data))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	w.take(text)
	return nil
}

// fromUTF16 converts JSON that is in UTF-16, as PowerShell saves a command's output, and returns other data as it is. Without a
// byte-order mark the first character tells, which is ASCII.
func fromUTF16(data []byte) []byte {
	var order binary.ByteOrder
	switch {
	case len(data) < 4 || bytes.Contains(data[:4], []byte{0, 0}): // UTF-32
		return data
	case data[0] == 0xff || data[1] == 0:
		order = binary.LittleEndian
	case data[0] == 0xfe || data[0] == 0:
		order = binary.BigEndian
	default:
		return data
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}
