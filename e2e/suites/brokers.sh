# shellcheck shell=bash
# Sourced by suites that start brokers from properties files. It makes the folder $work, and stops the brokers at exit.
# The suite has the 200 ports from $port.
# e2e/lib/binary chooses the binary: MILLRACE, or a build of this checkout.
suites=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
"$suites/../setup" curl
work=$(mktemp -d)
harness=
coproc claim { exec python3 -B "$suites/../lib/ports.py"; }
read -r port <&"${claim[0]}"

stop_brokers() {
  local rc=$?
  if [ -n "$harness" ]; then
    kill "$harness" 2>/dev/null || true
    wait "$harness" 2>/dev/null || true
    [ $rc -eq 0 ] || tail --verbose -n 15 "$work"/*.log >&2 || true
  fi
  [ ! -d "$work/kafka" ] || "$suites/../peers/bin/kafka-down" "$work/kafka"
  rm -rf "$work"
  exit $rc
}
trap stop_brokers EXIT

# secured_properties: prints the keys of secured.properties for the credentials in $work/credentials.
secured_properties() { sed "/^#/d; s|@CREDENTIALS@|$work/credentials|" "$suites/secured.properties"; }

# add_broker NAME: takes the properties of a Millrace broker from standard input. They must name an ADMIN listener on 127.0.0.1.
add_broker() { { cat; echo "log.dirs=$work/$1"; } >"$work/$1.properties"; }

# start_brokers: starts the added brokers through e2e/lib, and waits until all are ready. A suite calls it once.
start_brokers() {
  local output
  MILLRACE=$("$suites/../lib/binary")
  export MILLRACE
  exec {output}< <(PYTHONPATH=$suites/.. exec python3 -B -m lib.cluster "$work")
  harness=$!
  read -r <&"$output" || exit 1
}

# start_kafka PORT [KEY=VALUE...]: starts one Apache Kafka with secured_properties, SASL_SSL on PORT and SSL on the next port.
# Its controller listens on the port after those.
start_kafka() {
  local port=$1 peers=$suites/../peers/bin shared listeners
  local oauth=org.apache.kafka.common.security.oauthbearer scram=org.apache.kafka.common.security.scram.ScramLoginModule
  shift
  mapfile -t shared < <(secured_properties)
  listeners=SASL_SSL://127.0.0.1:$port,SSL://127.0.0.1:$((port + 1)),CONTROLLER://127.0.0.1:$((port + 2))
  "$peers/kafka-install" >/dev/null
  export KAFKA_CPORT_BASE=$((port + 1))
  FORMAT_ONLY=1 "$peers/kafka-up" 1 "$work/kafka" "${shared[@]}" "listeners=$listeners" "advertised.listeners=$listeners" \
    listener.security.protocol.map=SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SSL inter.broker.listener.name=SSL \
    listener.name.controller.ssl.client.auth=required offsets.topic.num.partitions=1 \
    transaction.state.log.num.partitions=1 share.coordinator.state.topic.num.partitions=1 \
    "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=$scram required;" \
    "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=$scram required;" \
    "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=$oauth.OAuthBearerLoginModule required;" \
    "listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class=$oauth.OAuthBearerValidatorCallbackHandler" \
    'super.users=User:admin;User:CN=server' "$@"
  KAFKA_HEAP="-Xmx512m -XX:TieredStopAtLevel=1 -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://$work/credentials/jwks.json" \
    "$peers/kafka-node" "$work/kafka" 1 start
  local deadline=$((SECONDS + 240))
  until (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do
    kill -0 "$(cat "$work/kafka/n1/pid")" && [ $SECONDS -lt $deadline ] || { tail -n 30 "$work"/kafka/n1/logs/{out,server.log} >&2; exit 1; }
    sleep 0.2
  done
}
