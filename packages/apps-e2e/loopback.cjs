// Alto and Subsquid listen on all interfaces, and have no flag for that.
const { prototype } = require('node:net').Server
const { listen } = prototype
prototype.listen = function (where, ...rest) {
  if (typeof where === 'number' && typeof rest[0] !== 'string') return listen.call(this, where, '127.0.0.1', ...rest)
  return listen.call(this, where?.host ? { ...where, host: '127.0.0.1' } : where, ...rest)
}
