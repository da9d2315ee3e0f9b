# By "VERB ARGUMENT". For the arguments that the help does not describe.
descriptions:
  operator --lease-name <LEASE_NAME>: Name of the Lease for leader election.
  cluster <BROKER>: ID of the broker.
  shard <BROKER>: ID of the broker.
  backup <NAME>: Name of the backup.
  link <NAME>: Name of the link.
  topic <NAME>: Name of the topic.
  queue <NAME>: Name of the queue.
  user <NAME>: Name of the user.
  exchange <NAME>: Name of the exchange.
  history <NAME>: Name of the topic, queue, exchange or group.
  policy <NAME>: Name of the policy.
  profile <NAME>: Name of the profile.
  profile [NAME]: Name of the profile.
  vhost <NAME>: Name of the virtual host.
  queue --type <KIND>: Queue type. A stream is a topic, and `--argument x-topic=NAME` selects an existing one.
  group <GROUP>: ID of the consumer group.
  amqpctl option vhost: The virtual host. Most verbs default to `/`.
  amqpctl option priority: Priority of a policy. The default is 0.
  amqpctl option apply-to: The kind of object that a policy applies to. The default is `all`.
  amqpctl option default-queue-type: Default queue type of a new virtual host.
  amqpctl option formatter: "Output format: `table` (default), `json` or `csv`."
  amqpctl option help: Describes the verb.
  amqpctl option quiet: Omits the line that says what the verb does.
  amqpctl option silent: Omits that line and the table header.
  amqpctl option bare: Omits the table header.
  amqpctl option if-empty: Deletes the queue only if it has no messages.
  amqpctl option if-unused: Deletes the queue only if it has no consumers.
  amqpctl option node: &ignored Accepted for scripts written for `rabbitmqctl`. It has no effect.
  amqpctl option timeout: *ignored
  amqpctl option format: *ignored
  amqpctl option delay: Milliseconds that `close_all_connections` waits after each connection.
  amqpctl option limit: The most connections that `close_all_connections` closes; 0 is no limit.
  amqpctl option cookie: *ignored
  amqpctl option script: *ignored
  amqpctl option longnames: *ignored
  amqpctl option online: *ignored
  amqpctl option offline: *ignored
  amqpctl option local: *ignored

# A text of the help, and the text that replaces it. Remove an entry once the help has the new text.
rewordings:
  "Make a line of the users file that AMQP clients log in by": "Print a line for the AMQP users file"
  "Do what rabbitmqctl does, through the management API": "Run a rabbitmqctl command through the management API"
  "List the shards that carry quorum queues; add and remove their members; compare them": "List the shards of quorum queues; add, remove and compare their members"
  "A key=value that goes over the file's; may be given more than once": "Override a key of the file; may be repeated"
  "Where /metrics and /healthz are served. [::] is every address, IPv4 and IPv6": "Address for /metrics and /healthz. `[::]` means every IPv4 and IPv6 address"
  "Namespace of the Lease by which one of several operators leads; without it this one leads": "Namespace of the Lease for leader election. Without it, this operator leads without an election"
  "Remove the finalizer from every resource and end, for uninstalling. What they stand for in the brokers stays": "Remove the finalizer from every resource and exit, for uninstalling. Topics, queues and other objects stay in the brokers"
  "This operator among several; its pod's name": "Name of this operator in the leader election, usually its pod's name"
  "Where data is kept and found again": "Data directory. A later start reuses it"
  "Added to every port": "Number to add to every port"
  "Written once everything is served, with the addresses; removed at the stop": "File that is written with the addresses when the cluster is ready, and removed when it stops"
  "The brokers and what they carry (the default)": "Show the brokers and their load (the default)"
  "Ask whether a broker may stop now, and what that would do": "Report whether a broker can stop safely now, and the consequences"
  "All topics": "List all topics"
  "Those of the cluster itself too": "Include internal topics"
  "Create a topic, or change what can be changed of it": "Create a topic, or change its partition count and configs"
  "Grows only [default for a new topic: the cluster's num.partitions]": "Number of partitions; it can only grow. A new topic defaults to the cluster's num.partitions"
  "A config to take back to its default; may be given more than once": "A config to reset to its default; may be repeated"
  "All queues of the virtual host": "List the queues of the virtual host"
  "Leave out so many ready messages": "Number of ready messages to skip"
  "An argument; a value that is a JSON number or boolean is sent as one": "A queue argument. A value that parses as a JSON number or boolean is sent with that type"
  "Send dead letters that are in a queue back to the queues that gave them up": "Send the dead letters in a queue back to the queues that dead-lettered them"
  "Only those of this queue": "Only messages that this queue dead-lettered"
  "Only those that died of this: rejected, expired, maxlen or delivery_limit": "Only messages with this dead-letter reason: rejected, expired, maxlen or delivery_limit"
  "Only those with this header": "Only messages with this header"
  "Look at so many messages at most": "Maximum number of messages to examine"
  "Messages a second": "Maximum messages per second"
  "Only say what would be done": "Report the result without moving a message"
  "Deliver again what a queue retains (x-retain); or drop what waits in one that is fed from a topic (x-source-topic), and go on elsewhere in that": "Redeliver the retained messages of a queue (x-retain). For a queue fed from a topic (x-source-topic), drop its waiting messages and continue at another position of the topic"
  "Keys that are held because a message of theirs failed (x-max-parked), the oldest first": "List the keys that are parked because one of their messages failed (x-max-parked), oldest first"
  "Deliver what is parked again, in order": "Deliver parked messages again, in order"
  "Make the message that failed a dead letter, and deliver those behind it": "Dead-letter the failed message of a parked key, and deliver the messages behind it"
  "Make all that is parked dead letters, in order; without a dead-letter exchange rejected ones are dropped": "Dead-letter all messages of a parked key, in order. Without a dead-letter exchange, rejected messages are dropped"
  "Put a classic queue with a damaged log back into service: keep every message that can be read, and say what was lost": "Return a classic queue with a damaged log to service. Keep every readable message and report the losses"
  "Only when nothing consumes from it": "Only if the queue has no consumers"
  "Only when it holds no message": "Only if the queue has no messages"
  "The shards and their members (the default)": "List the shards and their members (the default)"
  "Make a broker a member, of one shard after another; waits until it has caught up": "Add a broker to the shards, one shard at a time, and wait until it has caught up"
  "Take a broker out, whether it runs or not; it deletes its copy": "Remove a broker from the shards, whether it runs or not. The broker deletes its replicas"
  "Check that all members have the same state; a shard with a long backlog pauses for it": "Check that all members have the same state. A shard with a long backlog pauses during the check"
  "One group, by partition, with `-` where it has committed nothing; left out: all groups": "The group to show by partition; `-` marks a partition without a committed offset. Without it, all groups are listed"
