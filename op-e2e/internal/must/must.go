// Package must is for calls that only a mistake in the program can fail, such as deriving a dev key that it has chosen.
package must

// Get panics on an error.
func Get[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
