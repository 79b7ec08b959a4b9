// The lab's clients in Node.js: clients.js HOSTS SECONDS CLIENT... See clients.py.
const fs = require('fs');
const { setTimeout: sleep } = require('timers/promises');

const RATE_PER_S = 10;
const SHARD_KEYS = 'bca';
const IOREDIS_CURE = { socketTimeout: 2000, connectTimeout: 2000 };
const [hostList, seconds, ...names] = process.argv.slice(2);
const hosts = hostList.split(',');

const withPort = (port) => hosts.map((host) => ({ host, port }));
const shardKey = (number) => SHARD_KEYS[number % SHARD_KEYS.length];

function ignoreErrors(emitter) {
  emitter.on('error', () => {});
  return emitter;
}

function ioredisCluster(redisOptions) {
  const { Cluster } = require('ioredis');
  const cluster = ignoreErrors(new Cluster(withPort(6379), { redisOptions }));
  return (number) => cluster.incr(shardKey(number));
}

async function nodeRedisCluster() {
  const rootNodes = hosts.map((host) => ({ url: `redis://${host}` }));
  const cluster = ignoreErrors(require('redis').createCluster({ rootNodes }));
  await cluster.connect();
  return (number) => cluster.incr(shardKey(number));
}

function ioredisSentinel(options) {
  const Redis = require('ioredis');
  const primary = ignoreErrors(new Redis({ sentinels: withPort(26379), name: 'db', ...options }));
  return () => primary.incr('js');
}

async function nodeRedisSentinel(sentinelRootNodes) {
  const primary = ignoreErrors(require('redis').createSentinel({ name: 'db', sentinelRootNodes }));
  await primary.connect();
  return () => primary.incr('js');
}

async function mongo() {
  const { MongoClient } = require('mongodb');
  const client = await new MongoClient(`mongodb://${hostList}/?replicaSet=rs`).connect();
  return (number) => client.db('d').collection('t').insertOne({ i: number });
}

function mysqlCluster() {
  const cluster = ignoreErrors(require('mysql2').createPoolCluster());
  for (const host of hosts) cluster.add(host, { host, user: 'u', database: 'd' });
  return () => new Promise((resolve, reject) => {
    cluster.of('*').query('insert into t (i) values (1)', (error) => (error ? reject(error) : resolve()));
  });
}

async function amqp(queue) {
  const manager = require('amqp-connection-manager').connect(hosts.map((host) => `amqp://${host}`));
  const channel = ignoreErrors(manager.createChannel());
  await channel.waitForConnect();
  return () => channel.sendToQueue(queue, Buffer.from('x'), { persistent: true });
}

async function nats() {
  const connection = await require('@nats-io/transport-node').connect({ servers: hosts, noRandomize: true });
  const stream = require('@nats-io/jetstream').jetstream(connection);
  return () => stream.publish('s', 'x');
}

function etcd() {
  const { Etcd3 } = require('etcd3');
  const client = new Etcd3({ hosts: hosts.map((host) => `${host}:2379`) });
  return (number) => client.put('k').value(number).exec();
}

const CLIENTS = {
  js_rc_ioredis: () => ioredisCluster({}),
  js_rc_ioredis_cure: () => ioredisCluster(IOREDIS_CURE),
  js_rc_noderedis: nodeRedisCluster,
  js_rs_ioredis: () => ioredisSentinel({}),
  js_rs_ioredis_cure: () => ioredisSentinel(IOREDIS_CURE),
  js_rs_noderedis: () => nodeRedisSentinel(withPort(26379)),
  js_rs_noderedis_last: () => nodeRedisSentinel(withPort(26379).reverse()),
  js_mg: mongo,
  js_my_cluster: mysqlCluster,
  js_mq_leader: () => amqp('quorum-m1'),
  js_mq_follower: () => amqp('quorum-m2'),
  js_nt_own: nats,
  js_etcd: etcd,
};

async function runClient(name) {
  const log = fs.openSync(`${name}.requests`, 'w');
  const note = (number, what) => fs.writeSync(log, `${number} ${Date.now() / 1000} ${what}\n`);
  const call = await CLIENTS[name]();

  async function request(number) {
    note(number, 'start');
    try {
      await call(number);
      note(number, 'ok');
    } catch (error) {
      note(number, `${error.constructor.name}:${error.message}`.replace(/[\d\s]+/g, ' ').slice(0, 60));
    }
  }

  const start = Date.now();
  for (let number = 0; number < RATE_PER_S * seconds; number += 1) {
    request(number);
    await sleep(Math.max(0, start + (1000 * (number + 1)) / RATE_PER_S - Date.now()));
  }
}

process.on('uncaughtException', (error) => console.log('uncaught', error));
names.forEach(runClient);
