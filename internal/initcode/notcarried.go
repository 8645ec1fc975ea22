//go:build !carried

package initcode

import "embed"

var carried embed.FS
