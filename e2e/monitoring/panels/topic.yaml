description: Traffic, size, replicas and consumer groups of one topic or stream.
variables:
  topic: millrace_log_size_bytes{$scope}
rows:
  - title: Topic
    stats:
      - title: Partitions
        description: Partitions with a replica on a scraped broker.
        query: count(count by (partition) (millrace_log_size_bytes{$scope,topic="$topic"}))
      - title: Fewest replicas
        description: Replicas on scraped brokers, of the partition that has the fewest. They need not be in sync.
        query: min(count by (partition) (max by (partition, pod) (millrace_log_size_bytes{$scope,topic="$topic"})))
      - title: Size
        description: One copy of each partition.
        unit: bytes
        query: sum(max by (partition) (millrace_log_size_bytes{$scope,topic="$topic"}))
      - title: Size with replicas
        description: Bytes on all brokers.
        unit: bytes
        query: sum(max by (partition, pod) (millrace_log_size_bytes{$scope,topic="$topic"}))
      - title: Worst lag
        description: Age of the oldest record that some group has not committed.
        unit: s
        empty: No group
        query: max(millrace_group_lag_seconds_max{$scope,topic="$topic"})
    graphs:
      - title: Records in, by broker
        description: Records appended by each leader. Copies on followers do not count.
        unit: suffix:records/s
        stacked: true
        queries:
          "{{pod}}": sum by (pod) (rate(millrace_topic_records_total{$scope,topic="$topic"}[$__rate_interval]))
      - title: Waiting records
        description: Records that wait for the topic's delivery delay or for their millrace-deliver-at time.
        empty: No record is delayed
        queries:
          waiting: sum(max by (partition) (millrace_topic_waiting_records{$scope,topic="$topic"}))
      - title: Dead letters
        description: All records that were ever appended, if this is a dead-letter topic.
        empty: Not a dead-letter topic
        queries:
          dead letters: sum(max by (partition) (millrace_dead_letter_topic_records_total{$scope,topic="$topic"}))
      - title: Firing alerts
        description: Alerts about this topic, by name. The panel needs the chart's rules.
        empty: No alert fires
        stacked: true
        queries:
          "{{alertname}}": count by (alertname) (ALERTS{$scope,topic="$topic",alertstate="firing",alertname=~"Millrace.+"})

  - title: Consumer groups
    graphs:
      - title: Lag in seconds
        description: Of each group's worst partition. Click a line to open the group.
        unit: s
        empty: No group has committed
        opens: group
        queries:
          "{{group}}": max by (group) (millrace_group_lag_seconds_max{$scope,topic="$topic"})
      - title: Lag in records
        description: Over the partitions on which the group has committed. Click a line to open the group.
        empty: No group has committed
        opens: group
        queries:
          "{{group}}": sum by (group) (max by (group, partition) (millrace_group_lag_records{$scope,topic="$topic"}))
      - title: Lost records
        description: Records that were deleted before the group committed them. The count starts again with a new coordinator.
        empty: No group has committed
        opens: group
        queries:
          "{{group}}": max by (group) (millrace_group_lost_records_total{$scope,topic="$topic"})

  - title: Storage
    graphs:
      - title: Size, top 20 partitions
        description: The largest replica of each partition. A partition far above the others has hot keys.
        unit: bytes
        queries:
          "partition {{partition}}": topk(20, max by (partition) (millrace_log_size_bytes{$scope,topic="$topic"}))
      - title: Size by broker
        description: The replicas on each broker.
        unit: bytes
        stacked: true
        queries:
          "{{pod}}": sum by (pod) (max by (partition, pod) (millrace_log_size_bytes{$scope,topic="$topic"}))
