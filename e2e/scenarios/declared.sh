# Declares topics, queues, exchanges and groups in the cluster `flights`, and waits for their conditions. A resource is written
# KIND/NAME, such as mt/orders. Sourced by the scenarios in place of load.sh.
# shellcheck shell=bash
# shellcheck source=e2e/scenarios/load.sh
. "$(dirname "${BASH_SOURCE[0]}")/load.sh"

manifest() { # KIND NAME [SPEC]: prints a resource; SPEC is JSON
  jq -nc --arg kind "$1" --arg name "$2" --argjson spec "${3:-"{}"}" \
    '{apiVersion: "millrace.dev/v1alpha1", $kind, metadata: {$name}, spec: ({clusterRef: {name: "flights"}} * $spec)}'
}
declare_one() { manifest "$@" | k create -f - >/dev/null; }
edit() { k patch "$1" --type merge -p "{\"spec\": $2}" >/dev/null; }
annotate() { k annotate --overwrite "$1" "millrace.dev/$2" >/dev/null; }
status_is() { k get "$1" -o json --ignore-not-found | jq -en "[inputs][0] | . != null and .status.observedGeneration == .metadata.generation and (.status | $2)" >/dev/null; }
await_status() { until_true 90 "$1 with $2" status_is "$@" || { k get "$1" -o json | jq .status >&2; return 1; }; }
reports() { # RESOURCE CONDITION REGEX: waits until "STATUS REASON: MESSAGE" of the present spec matches
  await_status "$1" "any(.conditions[]?; .type == \"$2\" and (\"\(.status) \(.reason): \(.message)\" | test(\"$3\")))"
}
lacks() { await_status "$1" "all(.conditions[]; .type != \"$2\")"; }
has_event() { k get events --field-selector "involvedObject.name=$1,reason=$2" -o name | grep -q .; }
column() { k get "$1" | awk -v name="$2" 'NR == 1 { at = index($0, name) } NR == 2 { $0 = substr($0, at); print $1 }'; } # RESOURCE HEADING
in_brokers() { ask "$1" show "$2" -o json 2>/dev/null | jq -e "${3:-true}" >/dev/null; } # topic|queue|group NAME [FILTER]
expect() { in_brokers "$@" || fail "the brokers lack $*"; }
expect_gone() { ! admin "/v1/$1" >/dev/null 2>&1 || fail "the brokers still have $1"; } # PATH below /v1
gone() { k wait --for=delete "$@" --timeout=120s >/dev/null; }
operator() { kubectl -n millrace "$@"; }
configure_operator() { # NAME=VALUE or NAME-: restarts the operator with that environment
  operator set env deployment/millrace "$@" >/dev/null
  operator rollout status deployment/millrace --timeout=120s >/dev/null
}

start_client() { # a pod in which `client` runs the functions of declared.py
  k create configmap client --from-file="$here/load.py" --from-file="$here/credentials.py" --from-file="$here/declared.py" >/dev/null
  k create -f - >/dev/null <<'M'
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: client
    image: e2e.local/flights:dev
    imagePullPolicy: Never
    args: [-c, "import signal; signal.pause()"]
    env:
    - {name: PYTHONPATH, value: /site-packages}
    - {name: PYTHONUNBUFFERED, value: "1"}
    - {name: CLUSTER, value: flights}
    - {name: AMQP_PASSWORD, valueFrom: {secretKeyRef: {name: flights-client, key: password}}}
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
    volumeMounts: [{name: client, mountPath: /client}]
  volumes: [{name: client, configMap: {name: client}}]
M
  ready pod/client
}
client() { k exec -i client -- /bin/python3 /client/declared.py "$@"; }
hold() { # FUNCTION ARGS...: runs a function of declared.py that goes on until `let_go`; returns once it has begun
  coproc HOLDER { client "$@"; }
  holder=$HOLDER_PID
  read -r -t 120 _ <&"${HOLDER[0]}" || fail "the client did not begin: $*"
}
let_go() { echo >&"${HOLDER[1]}"; wait "$holder"; }
write_records() { seq "$2" | k exec -i "flights-${asked:-0}" -c broker -- /millrace topic produce "$1" "${@:3}" >/dev/null; } # TOPIC COUNT [OPTIONS]
has_records() { [ "$(ask topic consume "$1" --format '%v\n' 2>/dev/null | wc -l)" = "$2" ]; } # TOPIC COUNT
operator_metrics() { operator get --raw "/api/v1/namespaces/millrace/pods/$(operator get pods -o jsonpath='{.items[0].metadata.name}'):8080/proxy/metrics"; }
