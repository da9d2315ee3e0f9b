# shellcheck shell=bash
# Sourced by suites that start brokers from properties files. It makes the folder $work, and stops the brokers at exit.
# The suite has the 200 ports from $port.
# e2e/lib/binary chooses the binary: MILLRACE, or a build of this checkout.
suites=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
"$suites/../setup" curl
work=$(mktemp -d)
declare -A broker_pids=()
coproc claim { exec python3 -B "$suites/../lib/ports.py"; }
read -r port <&"${claim[0]}"

stop_brokers() {
  local rc=$? name
  for name in "${!broker_pids[@]}"; do kill -TERM "${broker_pids[$name]}" 2>/dev/null || true; done
  for name in "${!broker_pids[@]}"; do
    wait "${broker_pids[$name]}" 2>/dev/null || true
    [ $rc -eq 0 ] || { echo "--- the end of the log of $name" >&2; tail -n 15 "$work/$name.log" >&2; }
  done
  [ ! -d "$work/kafka" ] || "$suites/../peers/bin/kafka-down" "$work/kafka"
  rm -rf "$work"
  exit $rc
}
trap stop_brokers EXIT

# secured_properties: prints the keys of secured.properties for the credentials in $work/credentials.
secured_properties() { sed "/^#/d; s|@CREDENTIALS@|$work/credentials|" "$suites/secured.properties"; }

# start_broker NAME: starts Millrace with the properties on standard input.
start_broker() {
  MILLRACE=$("$suites/../lib/binary")
  export MILLRACE
  { cat; echo "log.dirs=$work/$1"; } >"$work/$1.properties"
  "$MILLRACE" broker --config "$work/$1.properties" >"$work/$1.log" 2>&1 &
  broker_pids[$1]=$!
}

# await_broker NAME ADMIN_PORT
await_broker() {
  local deadline=$((SECONDS + 120))
  until curl --fail --silent --output /dev/null "http://127.0.0.1:$2/readyz"; do
    kill -0 "${broker_pids[$1]}" && [ $SECONDS -lt $deadline ] || { echo "the broker $1 did not become ready" >&2; exit 1; }
    sleep 0.05
  done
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
