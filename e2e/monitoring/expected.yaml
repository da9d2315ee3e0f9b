# What the dashboards show after workload.py. README.md describes the fields.
millrace-cluster:
  panels:
    Brokers scraped: { value: 3 }
    Brokers fenced: { value: 0 }
    Controllers: { value: 1 }
    Offline partitions: { value: 0 }
    Under min ISR: { value: 0 }
    Under-replicated: { value: 0 }
    Failed replicas: { value: 0 }
    Fullest disk: { value: [0, 1] }
    Firing alerts: { values: { MillraceGroupOvertaken: 1, MillraceQueueKeysParked: 1, MillraceMessagesUnroutable: 1 } }
    Scrapes: { values: { main-0: 1, main-1: 1, main-2: 1 } }
    Records in, top 10 topics: { values: { orders: 60, orders.dlq: 2, retries: 4 } }
    Lag, top 10 groups: { values: { audit: &age [0.001, 600], billing: *age } }
    Leaders: { sum: 8 }
    Messages: { values: { published: 32, confirmed: 32, delivered: 18, acknowledged: 4 } }
    Failed messages: { values: { refused: 0, unroutable: 2, rejected: 6, requeued: 6 } }
    Ready messages, top 10 queues: { values: { jobs in /: 6, jobs.dead in /: 2, mail in /: 4, idle in /: 0 } }
    Time in queue: { values: { p99 quorum: *age } }
    Clients: { values: { connections: 1, channels: 1, consumers: 1 } }
    Dead letters, top 10 queues: { values: { jobs in /: 2 } }
    Dead letters, top 10 topics: { values: { orders.dlq: 2 } }
    # 60 records of 1,000 bytes and their headers, three times.
    Disk use, top 10 topics: { values: { orders: &three-copies [180000, 200000] } }
    Producers refused: { sum: 0 }
    Unavailable queues: { value: 0 }
    Critical quorums: { value: 0 }
    Misplaced partitions: { value: 0 }
    Cordoned brokers: { value: 0 }
    Blocked moves: { value: 0 }
    Last unclean election: { value: 0 }
    Queues at risk: { values: { unavailable: 0, degraded: 0 } }
    Restart permit: { values: { broker 0: 0, broker 1: 1, broker 2: 0 } }
    Moves: { values: { left: 0 } }
    Bytes left to move: { values: { bytes: 0 } }
    Held dead letters, top 10 queues: { values: { refunds in /: 1 } }
    Newest point: { value: [0, 60] }
    Oldest point: { value: *age }
    Logs behind: { value: 0 }
    Stopped in links: { value: 0 }
    Standby lag: { absent: true }
    Link lag: { values: { old: [0, 60] } }
    Left to copy: { values: { old: 0 } }
    Object store traffic: { values: { written: [60000, 1000000000] } }

millrace-topic:
  offers: { topic: [__consumer_offsets, __transaction_state, noise, orders, orders.dlq, retries] }
  chosen: { topic: orders }
  panels:
    Partitions: { value: 3 }
    Fewest replicas: { value: 3 }
    Size: { value: &one-copy [60000, 66000] }
    Size with replicas: { value: *three-copies }
    Worst lag: { value: *age }
    Records in, by broker: { sum: 60 }
    Dead letters: { chosen: { topic: orders.dlq }, values: { dead letters: 2 } }
    Waiting records: { chosen: { topic: retries }, values: { waiting: 4 } }
    Firing alerts: { values: { MillraceGroupOvertaken: 1 } }
    Lag in records: { values: { audit: 11, billing: 30 } }
    Lost records: { values: { audit: 0, billing: 4 } }
    Size, top 20 partitions: { sum: *one-copy }
    Size by broker: { values: { main-0: *one-copy, main-1: *one-copy, main-2: *one-copy } }

millrace-queue:
  offers: { vhost: [/], queue: [fed, idle, jobs, jobs.dead, mail, payments, refunds] }
  chosen: { vhost: /, queue: jobs }
  panels:
    Leader: { value: 1 }
    Ready: { value: 6 }
    Unacknowledged: { value: 2 }
    Consumers: { chosen: { queue: idle }, value: 1 }
    Oldest ready: { value: *age }
    Messages: { values: { ready: 6, unacknowledged: 2, delayed: 6 } }
    Age of the oldest message: { values: { ready: *age, unacknowledged: *age } }
    Message rates: { values: { published: 20, acknowledged: 4 } }
    Held dead letters: { chosen: { queue: refunds }, values: { held: 1 } }
    Consumers over time: { values: { consumers: 0 } }
    Ready messages by broker: { sum: 6 }
    Source lag: { chosen: { queue: fed }, values: { offsets: 0 } }
    Firing alerts: { chosen: { queue: payments }, values: { MillraceQueueKeysParked: 1 } }
    Dead letters: { values: { rejected: 2 } }
    Dropped messages: { chosen: { queue: mail }, values: { rejected: 2 } }
    Parked: { chosen: { queue: payments }, values: { keys: 1, messages: 3 } }

millrace-group:
  offers: { group: [audit, billing] }
  chosen: { group: billing }
  panels:
    Members: { value: 1 }
    Worst lag: { value: *age }
    Total lag: { value: 30 }
    Partitions without a commit: { value: 1 }
    Overtaken by: { value: 4 }
    Lag in records: { chosen: { group: audit }, values: { orders: 11, orders.dlq: 2 } }
    Records into the group's topics: { values: { orders: 60 }, sum: 60 }
    Lost records: { values: { orders: 4 } }
    Time to loss: { chosen: { group: audit }, values: { orders: [604200, 604800] } }
    Firing alerts: { values: { MillraceGroupOvertaken: 1 } }
    Lag in records, top 20 partitions: { values: { orders 0: 12, orders 1: 18 } }
    Overtaken records: { values: { orders: 4 } }

millrace-contracts:
  panels:
    Failed checks, top 20: { values: { "queue mail.events: unknown-schema-version (observe)": 2 } }
    Outcomes: { values: { effect-recorded: 2, contract-update-required: 2, uncertain: 2, rejected: 0 } }
    Pending events, top 20: { values: { mail@1: 0 } }
    Refused events, top 20: { values: { mail@1: 2, charge@1: 2 } }
    Uncertain effects, top 20: { values: { mail@1: 0, charge@1: 2 } }
    Receipts, top 20: { values: { mail@1: 2, charge@1: 0 } }
    Horizon, 20 shortest: { values: { mail@1: 604800 } }

# After the roll of the scenario `watched`, with one Topic paused.
millrace-operator:
  offers: { namespace: [flights] }
  chosen: { namespace: flights }
  panels:
    Not ready: { value: 0 }
    Firing alerts: { values: { MillraceQueueDeadLetters: 1 } }
    Conditions, 20 oldest: { values: { "Topic single: Paused (Paused)": [0, 600] } }
    Brokers: { values: { flights wanted: 3, flights ready: 3 } }
    Rolls: { values: { flights brokers left: 0, flights healthy: 0 } }
    Wait of a roll: { values: { flights: 0 } }
    Operators scraped: { value: 1 }
    Leaders: { value: 1 }
    Reconciles: { values: { BrokerCluster ok: [1, .inf], Topic ok: [1, .inf] } }
    Oldest running reconcile: { values: { BrokerCluster: [0, 600] } }
