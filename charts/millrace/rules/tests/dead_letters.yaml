rule_files: [../dead_letters.yaml]
evaluation_interval: 1m
tests:
  - name: a growing dead-letter topic fires
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-0"}', values: '5+0x10 6+1x10' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceDeadLetterTopicGrows",alertstate="firing",topic="orders.dlq"})
        eval_time: 15m
        exp_samples: [{ labels: '{}', value: 1 }]
  - name: the first dead letter ever fires although its counter has no past
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0"}', values: '_x20 1+0x5' }
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="rejected"}', values: '_x20 1+0x5' }
    alert_rule_test:
      - { eval_time: 19m, alertname: MillraceDeadLetterTopicGrows, exp_alerts: [] }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples: [{ labels: '{}', value: 2 }]
  - name: dead letters that only lie there are quiet, also after a broker's restart
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-0"}', values: '7+0x20 0+0x20' }
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="rejected"}', values: '3+0x40' }
    alert_rule_test:
      - { eval_time: 15m, alertname: MillraceDeadLetterTopicGrows, exp_alerts: [] }
      - { eval_time: 25m, alertname: MillraceDeadLetterTopicGrows, exp_alerts: [] }
      - { eval_time: 25m, alertname: MillraceQueueDeadLetters, exp_alerts: [] }
  - name: a queue that stops dead-lettering recovers
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="delivery_limit"}', values: '1+1x5 6+0x20' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceQueueDeadLetters",alertstate="firing",queue="work",reason="delivery_limit"})
        eval_time: 5m
        exp_samples: [{ labels: '{}', value: 1 }]
    alert_rule_test:
      - { eval_time: 20m, alertname: MillraceQueueDeadLetters, exp_alerts: [] }
  - name: a dead-letter topic that stops growing recovers
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0"}', values: '1+1x5 6+0x20' }
    alert_rule_test:
      - { eval_time: 20m, alertname: MillraceDeadLetterTopicGrows, exp_alerts: [] }
  - name: keys that are parked fire until somebody has decided
    interval: 1m
    input_series:
      - { series: 'millrace_queue_parked_keys{namespace="shop",cluster="main",vhost="/",queue="work",pod="main-0"}', values: '_x3 2+0x10 0+0x10' }
    promql_expr_test:
      - expr: count(ALERTS{alertname="MillraceQueueKeysParked",alertstate="firing",queue="work"})
        eval_time: 5m
        exp_samples: [{ labels: '{}', value: 1 }]
    alert_rule_test:
      - { eval_time: 2m, alertname: MillraceQueueKeysParked, exp_alerts: [] }
      - { eval_time: 20m, alertname: MillraceQueueKeysParked, exp_alerts: [] }
  - name: a queue's first dead letters under a new leader fire, although the old leader has counted some
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="rejected",pod="main-0"}', values: '3+0x60' }
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="rejected",pod="main-1"}', values: '_x30 2+0x30' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 29m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 31m, exp_samples: [{ labels: '{}', value: 1 }] }
      - { expr: 'ALERTS', eval_time: 42m, exp_samples: [] }
  - name: a restarted broker that counts as many dead letters as before fires both alerts
    interval: 1m
    input_series:
      - { series: 'up{namespace="shop",pod="main-0",instance="a"}', values: '1+0x70' }
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="delivery_limit",pod="main-0",instance="a"}', values: '1+0x20 stale _x18 1+0x30' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 39m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 41m, exp_samples: [{ labels: '{}', value: 2 }] }
      - { expr: 'ALERTS', eval_time: 52m, exp_samples: [] }
  - name: a moved partition and a failed scrape are quiet, also ten minutes later
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-0"}', values: '7+0x20 stale' }
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-1"}', values: '_x23 7+0x30' }
      - { series: 'up{namespace="shop",pod="main-0",instance="a"}', values: '1+0x20 0 0 1+0x30' }
      - { series: 'millrace_dead_letter_queue_messages_total{namespace="shop",cluster="main",vhost="/",queue="work",reason="rejected",pod="main-0",instance="a"}', values: '3+0x20 stale _ 3+0x30' }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS[30m])', eval_time: 45m, exp_samples: [] }
  - name: records that reach a dead-letter topic during a move fire
    interval: 1m
    input_series:
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-0"}', values: '7+0x20 stale' }
      - { series: 'millrace_dead_letter_topic_records_total{namespace="shop",cluster="main",topic="orders.dlq",partition="0",pod="main-1"}', values: '_x21 9+0x30' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 22m, exp_samples: [{ labels: '{}', value: 1 }] }
      - { expr: 'ALERTS', eval_time: 33m, exp_samples: [] }
