package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// mark is the byte-order mark that some editors begin a file with.
const mark = "\ufeff"

// ErrEncoding wraps the name of an encoding that is not read.
var ErrEncoding = errors.New("expected UTF-8: save it in that encoding")

// Text is the content of a text file without its byte-order mark. Error: ErrEncoding, for UTF-16
// and UTF-32.
func Text(data []byte) ([]byte, error) {
	if name := foreign(data); name != "" {
		return nil, fmt.Errorf("it is in %s, %w", name, ErrEncoding)
	}
	return bytes.TrimPrefix(data, []byte(mark)), nil
}

// foreign names an encoding that does not extend ASCII, "" for all others. Without a byte-order mark
// its zeros give it away: no text has one among its first characters.
func foreign(data []byte) string {
	has := func(begin string) bool { return bytes.HasPrefix(data, []byte(begin)) }
	switch {
	case has("\xff\xfe\x00\x00"), has("\x00\x00"):
		return "UTF-32"
	case has("\xff\xfe"), has("\xfe\xff"), has("\x00"):
		return "UTF-16"
	case len(data) < 2 || data[1] != 0:
		return ""
	case len(data) >= 4 && data[2] == 0 && data[3] == 0:
		return "UTF-32"
	}
	return "UTF-16"
}

// Read reads a text of at most limit bytes to its end. Errors: as Text.
func Read(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("it is larger than %d bytes", limit)
	}
	return Text(data)
}

// File reads a text file of at most limit bytes. Its errors name it. Errors: as os.Open and Text.
func File(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := Read(f, limit)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}

// JSON reads one JSON value, and refuses what would be ignored: members that v does not have, a member
// that is there twice, and anything after the value. Its errors speak of JSON, and not of Go's types.
func JSON(data []byte, v any) error {
	if err := Members(data, v); err != nil {
		return explain(err)
	}
	return unique(data)
}

// Members is for an UnmarshalJSON inside of a value that JSON reads: it does not check again for members
// that are there twice.
func Members(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows the JSON value")
	}
	return nil
}
