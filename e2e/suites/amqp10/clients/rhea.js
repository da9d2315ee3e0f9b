// A request and its reply through a temporary queue, with a body of many frames.
const assert = require("node:assert");
const rhea = require("rhea");

const body = { text: "é".repeat(200000), numbers: [1, 2.5] };
const connection = rhea.connect({ host: "127.0.0.1", port: process.env.AMQP_PORT, username: "guest", password: "guest", reconnect: false });
const receiver = connection.open_receiver({ source: { dynamic: true, capabilities: ["temporary-queue"] } });
const seen = [];
process.exitCode = 1;

receiver.on("receiver_open", () => {
  const sender = connection.open_sender({ target: {} });
  sender.once("sendable", () => sender.send({ to: receiver.source.address, message_id: "first", application_properties: { n: 1 }, body }));
  sender.on("accepted", () => done("accepted"));
});
receiver.on("message", ({ message }) => {
  assert.deepStrictEqual([message.message_id, message.application_properties, message.body], ["first", { n: 1 }, body]);
  done("received");
});
connection.on("connection_close", () => {
  assert.deepStrictEqual([connection.error, seen.sort()], [undefined, ["accepted", "received"]]);
  process.exitCode = 0;
});

function done(what) {
  if (seen.push(what) === 2) connection.close();
}
