//go:build carried

package initcode

import "embed"

// carried is supplied by command carry while this is built.
//
//go:embed *.json
var carried embed.FS
