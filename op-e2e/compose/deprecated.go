package compose

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Write writes the report to a file.
//
// Deprecated: use encoding/json.
func (r *Report) Write(path string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return writeFile(path, append(data, '\n'))
}
