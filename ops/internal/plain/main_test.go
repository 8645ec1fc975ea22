package main

import (
	"go/parser"
	"go/token"
	"testing"
)

func TestFindings(t *testing.T) {
	for code, want := range map[string]int{
		"if s.n > 0 {}":                                  0,
		"if n := s.n; n > 0 {}":                          0,
		"if seen[s.n] = true; ok {}":                     0,
		"for s.n = 0; ok; s.n++ {}":                      0,
		"if s.n = 1; ok {}":                              1,
		"if s.n += 2; ok {}":                             1,
		"if s.of[k]--; ok {}":                            1,
		"if *(s.n) = 1; ok {}":                           1,
		"if s.n, ok = f(); ok {}":                        1,
		"if ok {} else if s.n++; b {}":                   1,
		"switch s.n++; {}":                               1,
		"switch s.n++; v.(type) {}":                      1,
		"if s.n++; a { go func() { if s.n--; b {} }() }": 2,

		"if s.n, err = f(); err != nil {}":                     0,
		"if s.err = f(); s.err != nil {}":                      0,
		"if s.n, readErr = f(); errors.Is(readErr, io.EOF) {}": 0,
		"switch s.n, err = f(); { case err != nil: }":          0,
		"switch s.n, err = f(); err { default: }":              0,
		"if s.n = 1; err != nil {}":                            1,
		"if s.n, err = f(); s.n > 0 { return err }":            1,
		"if s.err = f(); other.err != nil {}":                  1,
		"if s.stderr = f(); s.stderr != nil {}":                1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+code+" }", parser.SkipObjectResolution)
		if err != nil {
			t.Fatalf("%s: %v", code, err)
		}
		if got := len(findings(file)); got != want {
			t.Errorf("%s: %d findings, expected %d", code, got, want)
		}
	}
}
