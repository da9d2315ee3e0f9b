// client.cjs FORMAT TOPIC write|read: as ../go, with the registry client of KafkaJS.
const fs = require("node:fs");
const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");

const [type, topic, verb] = process.argv.slice(2);
const ending = { AVRO: "avsc", JSON: "json", PROTOBUF: "proto" }[type];
const name = { AVRO: "base.Money", JSON: "money.json", PROTOBUF: "money.proto" }[type];
const schemaFile = (stem) => fs.readFileSync(`schemas/${stem}.${ending}`, "utf8");
// This client writes and reads only the first message of a file.
const flatOrder = 'syntax = "proto3"; package shop; import "money.proto"; message Order { string id = 1; base.Money total = 2; }';
const registry = new SchemaRegistry({ host: process.env.REGISTRY });

async function write() {
  const subject = `money.${ending}`;
  await registry.register({ type, schema: schemaFile("money") }, { subject });
  const references = [{ name, subject, version: 1 }];
  const schema = type === "PROTOBUF" ? flatOrder : schemaFile("order");
  const { id } = await registry.register({ type, schema, references }, { subject: `${topic}-value` });
  process.stdout.write(await registry.encode(id, { id: "o-1", total: { currency: "EUR", cents: 1250 } }));
}

async function read() {
  const { id, total } = await registry.decode(fs.readFileSync(0));
  console.log(JSON.stringify({ id, total: { currency: total.currency, cents: Number(total.cents) } }));
}

(verb === "write" ? write : read)();
