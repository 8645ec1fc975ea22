package compose

import "encoding/json"

// Write writes the report to a file.
//
// Deprecated: use encoding/json.
func (r *Report) Write(path string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(path, append(data, '\n'))
}
