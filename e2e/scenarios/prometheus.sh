# A real Prometheus, set up by the chart's monitors and rules. Sourced by a scenario after wait.sh.
# shellcheck shell=bash
work=$(mktemp -d)
at=127.0.0.1:9090
addresses=

discover() { # gives Prometheus the pods' addresses, if they have changed
  local now
  kubectl get pods -A -l app.kubernetes.io/name=millrace -o json >"$work/pods.json"
  now=$(jq -c '[.items[].status.podIP]' "$work/pods.json")
  [ "$now" = "$addresses" ] || "${here:?}/../released/python" "$here/prometheus.py" "$work" <"$work/chart.yaml"
  addresses=$now
}
start_prometheus() { # MANIFEST: a further PrometheusRule, or an empty text. Prometheus runs until the scenario ends.
  helm template millrace "${root:?}/charts/millrace" --namespace millrace --kube-version 1.34.0 --set monitoring.podMonitor=true \
    --set monitoring.prometheusRule=true --set monitoring.dashboards=true --set monitoring.interval=5s 2>/dev/null >"$work/chart.yaml"
  [ -z "$1" ] || printf -- '---\n%s\n' "$1" >>"$work/chart.yaml"
  discover
  prometheus --config.file="$work/prometheus.yml" --storage.tsdb.path="$work/data" --web.listen-address=$at >"$work/log" 2>&1 &
  prometheus=$!
  trap stop_prometheus EXIT
}
stop_prometheus() {
  local rc=$?
  kill "$prometheus" 2>/dev/null || true
  wait "$prometheus" 2>/dev/null || true
  [ $rc -eq 0 ] || tail -20 "$work/log" >&2
  rm -rf "$work"
  exit $rc
}

ask_prometheus() { curl -sf "http://$at/api/v1/$1" --get "${@:2}"; }
query() { ask_prometheus query --data-urlencode "query=$1" | jq -c '.data.result[]'; }
has_data() { [ -n "$(query "$1")" ]; }
scraped() { discover; has_data "count(up == 1) == $1"; }
