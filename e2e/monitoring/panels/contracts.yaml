# Only the leader of a ledger's shard reports it. Around a change of leader two brokers have a sample, so series take the maximum.
description: Failed schema checks, and the ledgers of consumers.
variables: {}
rows:
  - title: Checks
    graphs:
      - title: Failed checks, top 20
        description: Records and messages that broke a schema or a contract. The mode observe lets them in.
        unit: suffix:records/s
        empty: No check has failed
        queries:
          "{{kind}} {{name}}: {{reason}} ({{mode}})": >-
            topk(20, sum by (kind, name, reason, mode) (rate(millrace_checks_failed_total{$scope}[$__rate_interval])))

  - title: Ledgers
    graphs:
      - title: Outcomes
        description: Events of all consumers by outcome.
        unit: suffix:events/s
        empty: No consumer has a ledger
        queries:
          "{{outcome}}": sum by (outcome) (max by (consumer, outcome) (rate(millrace_ledger_outcomes_total{$scope}[$__rate_interval])))
      - title: Pending events, top 20
        description: Admitted events that the consumer has not acknowledged.
        empty: No consumer has a ledger
        queries:
          "{{consumer}}": topk(20, max by (consumer) (millrace_ledger_pending{$scope}))
      - title: Refused events, top 20
        description: Events in the consumer's .refused queue.
        empty: No consumer has a ledger
        queries:
          "{{consumer}}": topk(20, max by (consumer) (millrace_ledger_refused{$scope}))
      - title: Uncertain effects, top 20
        description: External effects that wait for millrace ledger resolve.
        empty: No consumer has a ledger
        queries:
          "{{consumer}}": topk(20, max by (consumer) (millrace_ledger_uncertain{$scope}))
      - title: Receipts, top 20
        description: At maxReceipts the ledger forgets its oldest receipts.
        empty: No consumer has a ledger
        queries:
          "{{consumer}}": topk(20, max by (consumer) (millrace_ledger_receipts{$scope}))
      - title: Horizon, 20 shortest
        description: How far back the ledger finds duplicates.
        unit: s
        empty: No consumer has a ledger
        queries:
          "{{consumer}}": bottomk(20, max by (consumer) (millrace_ledger_horizon_seconds{$scope}))
