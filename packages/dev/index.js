// Each platform's program is a package of its own, so that npm installs only one and runs no script.
// ops/install/npm.sh makes those, and writes them and the version into this package's manifest.
'use strict'
const { dirname, join } = require('node:path')
const { name, version, optionalDependencies = {} } = require('./package.json')

/** Returns the path of sharedseq-dev for this machine, or throws an error that says what to install. */
exports.programPath = function programPath() {
  const platform = `${process.platform}-${process.arch}`
  const wanted = `${name}-${platform}`
  if (!(wanted in optionalDependencies)) {
    throw new Error(`${name} has no program for ${platform}, only ${Object.keys(optionalDependencies).join(', ')}.`)
  }
  let manifest
  try {
    manifest = require.resolve(`${wanted}/package.json`)
  } catch (cause) {
    throw new Error(`${wanted} is missing: install its tarball beside ${name}, without --omit=optional.`, { cause })
  }
  const found = require(manifest).version
  if (found !== version) throw new Error(`${wanted} has version ${found}: install ${version}, the version of ${name}.`)
  return join(dirname(manifest), 'sharedseq-dev')
}
