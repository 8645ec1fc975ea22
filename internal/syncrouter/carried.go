//go:build carried

package syncrouter

import _ "embed"

// carried is supplied by command carry while this is built.
//
//go:embed router.json
var carried []byte
