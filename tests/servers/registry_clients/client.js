// SPDX-License-Identifier: Apache-2.0
// Usage: node client.js URL USER PASSWORD HEX. Prints the decoded Avro payload HEX, and that value encoded again under its own subject.
/* global require, Buffer, process */
const assert = require('node:assert');
const { SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry');

async function main(host, username, password, hex) {
  const connect = () => new SchemaRegistry({ host, auth: { username, password } });
  const registry = connect();
  const value = await registry.decode(Buffer.from(hex, 'hex'));
  const order = { type: 'record', name: 'Order', namespace: 'shop', fields: [{ name: 'id', type: 'long' }] };
  const { id } = await registry.register({ type: SchemaType.AVRO, schema: JSON.stringify(order) });
  assert.equal(await registry.getLatestSchemaId('shop.Order'), id);
  const others = [[SchemaType.PROTOBUF, 'syntax = "proto3"; package shop; message Order { int32 id = 1; }'],
    [SchemaType.JSON, '{"type": "object", "properties": {"id": {"type": "integer"}}}']];
  for (const [type, schema] of others) {
    const registered = await registry.register({ type, schema }, { subject: `node-${type}` });
    assert.equal(await registry.getRegistryIdBySchema(`node-${type}`, { type, schema }), registered.id);
    assert.equal((await connect().decode(await registry.encode(registered.id, { id: 5 }))).id, 5);
  }
  console.log(JSON.stringify({ value, hex: (await registry.encode(id, value)).toString('hex') }));
}

main(...process.argv.slice(2));
