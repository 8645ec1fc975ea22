#!/usr/bin/env node
// Runs this machine's sharedseq-dev, and ends as that does.
'use strict'
const { spawn } = require('node:child_process')
const { constants } = require('node:os')
const { programPath } = require('./index.js')

function fail(error) {
  console.error(`sharedseq-dev: ${error.message}`)
  process.exit(1)
}

try {
  const child = spawn(programPath(), process.argv.slice(2), { stdio: 'inherit' })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal))
  child.on('error', fail)
  child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal]))
} catch (error) {
  fail(error)
}
