// Command vet is go vet in one process. Go's own starts one for each dependency, which is slow for upstream's packages.
package main

import (
	"golang.org/x/tools/go/analysis/multichecker"
	"golang.org/x/tools/go/analysis/suite/vet"
)

func main() { multichecker.Main(vet.Suite...) }
