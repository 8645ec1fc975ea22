// Alto listens on all interfaces, and has no flag for that.
const { prototype } = require('node:net').Server
const { listen } = prototype
prototype.listen = function (where, ...rest) {
  return listen.call(this, where?.host ? { ...where, host: '127.0.0.1' } : where, ...rest)
}
