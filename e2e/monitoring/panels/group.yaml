# Only a group's coordinator reports it. Around a move two brokers have a sample, so each series takes the maximum first.
description: Lag, members and lost records of one consumer group.
variables:
  group: millrace_group_members{$scope}
rows:
  - title: Group
    stats:
      - title: Members
        description: A consumer that assigns partitions itself is not a member.
        query: max(millrace_group_members{$scope,group="$group"})
        colours: { 0: orange, 1: green }
      - title: Worst lag
        description: Age of the oldest record that the group has not committed.
        unit: s
        query: max(millrace_group_lag_seconds_max{$scope,group="$group"})
      - title: Total lag
        description: Records behind, over the partitions on which the group has committed.
        query: sum(max by (topic, partition) (millrace_group_lag_records{$scope,group="$group"}))
      - title: Partitions without a commit
        description: Assigned partitions on which the group has never committed. The lag leaves them out.
        query: max(millrace_group_partitions_uncommitted{$scope,group="$group"})
        colours: { 0: green, 1: orange }
      - title: Overtaken by
        description: Deleted records between the committed offsets and the starts of the logs.
        query: sum(max by (topic) (millrace_group_overtaken_records{$scope,group="$group"}))
        colours: { 0: green, 1: red }
    graphs:
      - title: Lag in seconds
        description: Of each topic's worst partition. Click a line to open the topic.
        unit: s
        opens: topic
        queries:
          "{{topic}}": max by (topic) (millrace_group_lag_seconds_max{$scope,group="$group"})
      - title: Lag in records
        description: Click a line to open the topic.
        stacked: true
        opens: topic
        queries:
          "{{topic}}": sum by (topic) (max by (topic, partition) (millrace_group_lag_records{$scope,group="$group"}))
      - title: Records into the group's topics
        description: If the lag grows while this rate is flat, the consumers have slowed down.
        unit: suffix:records/s
        opens: topic
        queries:
          "{{topic}}": >-
            sum by (topic) (rate(millrace_topic_records_total{$scope}[$__rate_interval]))
            and on (topic) millrace_group_lag_records{$scope,group="$group"}
      - title: Members over time
        description: Each change causes a rebalance.
        queries:
          members: max(millrace_group_members{$scope,group="$group"})
      - title: Time to loss
        description: Until retention may delete an unread record, if the group commits nothing.
        unit: s
        opens: topic
        empty: Retention threatens no unread record
        queries:
          "{{topic}}": min by (topic) (millrace_group_time_to_loss_seconds{$scope,group="$group"})
      - title: Lost records
        description: Records that were deleted before the group committed them. The count starts again with a new coordinator.
        opens: topic
        queries:
          "{{topic}}": max by (topic) (millrace_group_lost_records_total{$scope,group="$group"})
      - title: Overtaken records
        description: Deleted records between the committed offsets and the starts of the logs. MillraceGroupOvertaken fires above 0.
        opens: topic
        queries:
          "{{topic}}": max by (topic) (millrace_group_overtaken_records{$scope,group="$group"})
      - title: Firing alerts
        description: Alerts about this group, such as a lag above its objective. The panel needs the chart's rules.
        empty: No alert fires
        stacked: true
        queries:
          "{{alertname}}": count by (alertname) (ALERTS{$scope,group="$group",alertstate="firing",alertname=~"Millrace.+"})

  - title: Partitions
    graphs:
      - title: Lag in seconds, top 20 partitions
        description: One line that rises alone is a stuck member, or a record that fails again and again.
        unit: s
        queries:
          "{{topic}} {{partition}}": topk(20, max by (topic, partition) (millrace_group_lag_seconds{$scope,group="$group"}))
      - title: Lag in records, top 20 partitions
        description: millrace group show names the member that has a partition.
        queries:
          "{{topic}} {{partition}}": topk(20, max by (topic, partition) (millrace_group_lag_records{$scope,group="$group"}))
