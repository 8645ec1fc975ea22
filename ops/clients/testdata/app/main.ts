import { send } from './send.js'

send(process.argv.slice(2)).then(console.log)
