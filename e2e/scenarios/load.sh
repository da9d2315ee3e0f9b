# A cluster under load: an acks=all producer and a quorum-queue publisher (load.py) beside the cluster `flights` of
# $namespace. Sourced by the scenarios in place of wait.sh.
# shellcheck shell=bash
# shellcheck source=e2e/scenarios/wait.sh
. "$(dirname "${BASH_SOURCE[0]}")/wait.sh"

credentials=none # A User's Secret, with which the load uses TLS.

fail() { say "$*"; exit 1; }
field() { k get brokercluster flights -o jsonpath="{$1}"; }
condition() { field ".status.conditions[?(@.type==\"$1\")].$2"; }
field_is() { [ "$(field "$1")" = "$2" ]; }
says() { [[ "$(condition "$1" status) $(condition "$1" reason): $(condition "$1" message)" == *$2* ]]; }
told() { until_true "${3:-180}" "$1 with '$2'" says "$1" "$2"; } # CONDITION PATTERN [SECONDS], of "STATUS REASON: MESSAGE"
change() { k patch brokercluster flights --type merge -p "{\"spec\": $1}" >/dev/null; }
ask() { k exec "flights-${asked:-0}" -c broker -- /millrace "$@"; }
admin() { kubectl get --raw "/api/v1/namespaces/$namespace/pods/flights-${asked:-0}:9644/proxy$1"; }
uids() { k get "${1:-pods}" -l millrace.dev/cluster=flights -o jsonpath='{.items[*].metadata.uid}'; }
is_settled() { # the spec is in effect, every replica is in sync, and nothing moves
  k get brokercluster flights -o json | jq -e '.status.observedGeneration == .metadata.generation and
    ([.status.conditions[] | {(.type): .status}] | add | [.Ready, .Degraded, .Progressing] == ["True", "False", "False"])' >/dev/null
}
settled() { until_true 600 "a settled cluster" is_settled; }

new_cluster() { # NAMESPACE [SPEC]: creates the namespace with the cluster of cluster.yaml, and SPEC merged into it
  namespace=$1
  kubectl create namespace "$namespace" >/dev/null
  kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
  k create secret generic flights-client --from-literal=password=example >/dev/null
  k create secret generic flights-users --from-literal=users="$(printf example | "$MILLRACE_BINARY" amqp-user flights)" >/dev/null
  kubectl patch --local -f "$here/cluster.yaml" --type merge -p "{\"spec\": ${2:-"{}"}}" -o yaml | k create -f - >/dev/null
  ready brokercluster/flights
}
remove_cluster() { # A namespace that is deleted with pods in it stays for half of their grace period.
  k delete brokerclusters --all --cascade=foreground --timeout=300s >/dev/null
  kubectl delete namespace "$namespace" --timeout=300s >/dev/null
}

start_load() { # [NODE]: declares the topic and the queue `load` unless they exist, and returns when both take writes
  k get topic.millrace.dev/load >/dev/null 2>&1 || k create -f - >/dev/null <<'M'
apiVersion: millrace.dev/v1alpha1
kind: Topic
metadata: {name: load}
spec: {clusterRef: {name: flights}, partitions: 20}
M
  k apply -f - >/dev/null <<'M'
apiVersion: millrace.dev/v1alpha1
kind: Queue
metadata: {name: load}
spec: {clusterRef: {name: flights}, type: Quorum}
M
  ready topic.millrace.dev/load queue.millrace.dev/load
  k create configmap load --from-file="$here/load.py" --from-file="$here/credentials.py" >/dev/null
  k create -f - >/dev/null <<M
apiVersion: v1
kind: Pod
metadata: {name: load}
spec:
  nodeName: "${1:-}"
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: load
    image: e2e.local/flights:dev
    imagePullPolicy: Never
    args: [/load/load.py, run]
    env:
    - {name: PYTHONPATH, value: /site-packages}
    - {name: PYTHONUNBUFFERED, value: "1"}
    - {name: CLUSTER, value: flights}
    - {name: AMQP_PASSWORD, valueFrom: {secretKeyRef: {name: flights-client, key: password}}}
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
    volumeMounts: [{name: load, mountPath: /load}, {name: app, mountPath: /app}]
  volumes: [{name: load, configMap: {name: load}}, {name: app, secret: {secretName: $credentials, optional: true}}]
M
  ready pod/load
  load_flows
}
acknowledged() { k logs load --tail=50 | awk '$1 == "acknowledged" { records = $2; messages = $3 } END { print records + 0, messages + 0 }'; }
has_passed() { local records messages; read -r records messages < <(acknowledged); [ "$records" -gt "$1" ] && [ "$messages" -gt "$2" ]; }
load_flows() { # waits until both clients have had 40 more writes acknowledged
  local records messages; read -r records messages < <(acknowledged)
  until_true 180 "acknowledged writes" has_passed $((records + 40)) $((messages + 40)) || { k logs load --tail=20; return 1; }
}
load_verb() { k exec load -- /bin/python3 /load/load.py "$@"; }
load_phase() { k get pod load -o jsonpath='{.status.phase}'; }
load_ended() { [ "$(load_phase)" != Running ]; }
end_load() { # stops the clients, and fails unless all that was acknowledged can be read
  load_flows
  k exec load -- /bin/sh -c 'kill 1' || true
  until_true 600 "the load's verdict" load_ended
  k logs load | grep -v '^acknowledged' | tail -20
  [ "$(load_phase)" = Succeeded ]
  k delete pod/load configmap/load >/dev/null
}
