#!/bin/sh
# The compiler from npm, as forge calls a native one.
here=$(cd "$(dirname "$0")" && pwd)
exec node "$here/../contracts-bedrock/solc.js" "$here/node_modules/solc/soljson.js" "$@"
