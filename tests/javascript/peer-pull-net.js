'use strict'

// node peer-pull-net.js PORT [HOST]: like peer-net.js, but with pull-net instead of Node's own net.

require('./pull-net-on-node-20') // must be loaded before pull-net
const connect = require('pull-net/client') // pull-net 1.0.2 has no index.js, so require('pull-net') fails
const createServer = require('pull-net/server')
const pull = require('pull-stream')
const PJSON = require('pull-json-doubleline')
const Flood = require('./flood')
const { utf8, buffers } = require('./text')

const [port, host = '127.0.0.1'] = process.argv.slice(2)

const flood = Flood({
  capacity: 100,
  onMessage: (value, peer) => console.log('received', JSON.stringify(value)),
  onConnect: peer => console.log('connected', peer),
  onDisconnect: (peer, reason) => console.log('disconnected', peer, reason)
})

function join (remote, id) {
  pull(remote, utf8(), PJSON.parse(), flood.createStream({ id }), PJSON.stringify(), buffers(), remote)
}

const connected = error => { if (error && error !== true) console.error(error.message) }
join(connect(Number(port), host, connected), host + ':' + port)

let incoming = 0 // pull-net does not expose the remote address
const server = createServer(remote => join(remote, 'incoming-' + ++incoming))
server.listen(0, '127.0.0.1', error => { if (error) console.error('cannot listen', error) })
console.log('listening', server.address().port)

flood.append({ hello: 'from JavaScript' })
