use broker_auth::Author;
use model::BrokerId;

use super::*;
use crate::sessions::state::{Claim, key, split};

/// A table, its log, and the wills that it has sent.
struct Scene {
    table: Table,
    log: Vec<(String, Option<Vec<u8>>)>,
    wills: Vec<u64>,
    evicted: Vec<u64>,
    now_ms: i64,
}

const LIMITS: Limits = Limits {
    sessions_max: 1_000,
    bytes_max: 1 << 20,
};

fn owner(connection: u64) -> Owner {
    let registration = Registration {
        broker: BrokerId(i32::try_from(connection % 2).unwrap()),
        incarnation: uuid::Uuid::nil(),
        epoch: 1,
    };
    Owner {
        registration,
        connection,
    }
}

fn connect(connection: u64, expiry_s: u32, will_delay_s: Option<u32>) -> Command {
    let will = will_delay_s.map(|delay_s| Will {
        author: Author::broker("ann"),
        allowed_by_token: None,
        topic: "gone".to_owned(),
        qos: 1,
        retain: false,
        delay_s,
        expiry_s: None,
        forwarded: String::new(),
        payload: String::new(),
    });
    Command::Connect {
        owner: owner(connection),
        clean_start: false,
        expiry_s,
        will,
        is_forced: false,
        evicted: None,
        claim: None,
    }
}

fn by(mut command: Command, user: Option<&str>, is_checked: bool) -> Command {
    if let Command::Connect { claim, .. } = &mut command {
        *claim = Some(Claim {
            user: user.map(Box::from),
            is_checked,
        });
    }
    command
}

fn with(mut command: Command, clean: bool, forced: bool) -> Command {
    if let Command::Connect {
        clean_start,
        is_forced,
        ..
    } = &mut command
    {
        (*clean_start, *is_forced) = (clean, forced);
    }
    command
}

fn subscribe(connection: u64) -> Command {
    Command::Save {
        connection,
        subscriptions: Some(vec![Subscription::default()]),
        in_flight: None,
        user: None,
    }
}

fn disconnect(connection: u64, expiry_s: u32, sends_will: bool) -> Command {
    Command::Disconnect {
        connection,
        expiry_s,
        sends_will,
        in_flight: None,
        user: None,
    }
}

fn resumed() -> Reply {
    Reply::Connected(Previous::Resumed {
        subscriptions: vec![Subscription::default()],
        in_flight: InFlight::default(),
    })
}

impl Scene {
    fn new(limits: Limits) -> Self {
        Self {
            table: Table::new(limits),
            log: Vec::new(),
            wills: Vec::new(),
            evicted: Vec::new(),
            now_ms: 0,
        }
    }

    fn run(&mut self, command: Command) -> Reply {
        self.run_for("c", command)
    }

    fn run_for(&mut self, client_id: &str, command: Command) -> Reply {
        let reply = self.table.run(&key("/", client_id), command, self.now_ms);
        self.wait(0);
        reply
    }

    fn wait(&mut self, seconds: i64) {
        self.now_ms += seconds * 1_000;
        while self
            .table
            .next_deadline_ms()
            .is_some_and(|at_ms| at_ms <= self.now_ms)
        {
            self.table.elapse(self.now_ms);
        }
        for effect in self.table.take_effects() {
            match effect {
                Effect::Write { key, value } => self.log.push((key, value)),
                Effect::SendWill { connection, .. } => self.wills.push(connection),
                Effect::Evict { connections, .. } => self.evicted.extend(connections),
            }
        }
    }

    /// Another coordinator loads the compacted log.
    fn fail_over(&mut self) {
        let bytes = self.table.bytes;
        self.table = Table::new(self.table.limits);
        for (at, (key, value)) in self.log.iter().enumerate() {
            if self.log[at + 1..].iter().all(|(later, _)| later != key) {
                self.table.load(key, value.as_deref()).unwrap();
            }
        }
        self.table.lead();
        assert_eq!(self.table.bytes, bytes);
        self.wait(0);
    }
}

#[test]
fn a_session_survives_its_coordinator_until_it_expires() {
    let mut scene = Scene::new(LIMITS);
    assert_eq!(
        scene.run(connect(1, 10, None)),
        Reply::Connected(Previous::Unknown)
    );
    assert_eq!(
        scene.run(connect(1, 10, None)),
        Reply::Connected(Previous::Unknown)
    );
    scene.run(subscribe(1));
    scene.run(disconnect(1, 10, true));
    assert_eq!(scene.run(connect(1, 10, None)), Reply::Fenced);
    scene.wait(9);
    scene.fail_over();
    assert_eq!(scene.run(connect(2, 10, None)), resumed());
    scene.run(disconnect(2, 10, true));
    scene.wait(10);
    assert_eq!(
        scene.run(connect(3, 0, None)),
        Reply::Connected(Previous::Ended)
    );
    scene.run(disconnect(3, 0, true));
    scene.fail_over();
    assert_eq!((scene.table.sessions.len(), scene.table.bytes), (0, 0));
}

#[test]
fn a_takeover_does_not_send_a_discarded_will() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 10, Some(0)));
    scene.run(Command::DiscardWill { connection: 1 });
    scene.fail_over();
    scene.run(with(connect(2, 10, Some(0)), false, true));
    assert_eq!(
        scene.run(Command::DiscardWill { connection: 1 }),
        Reply::Fenced
    );
    scene.run(disconnect(2, 10, true));
    assert_eq!(scene.wills, [2]);
}

#[test]
fn a_takeover_fences_the_former_owner_and_sends_its_will() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 10, Some(0)));
    scene.run(subscribe(1));
    assert_eq!(scene.run(connect(2, 10, None)), Reply::InUse(owner(1)));
    assert_eq!(
        scene.run(with(connect(2, 10, None), false, true)),
        resumed()
    );
    assert_eq!(scene.run(disconnect(1, 0, true)), Reply::Fenced);
    assert_eq!((&scene.wills[..], &scene.evicted[..]), (&[1][..], &[1][..]));
}

#[test]
fn a_late_takeover_does_not_fence_a_later_owner() {
    let mut scene = Scene::new(LIMITS);
    let mut late = with(connect(2, 10, None), false, true);
    if let Command::Connect { evicted, .. } = &mut late {
        *evicted = Some(1);
    }
    scene.run(connect(3, 10, None));
    assert_eq!(scene.run(late), Reply::InUse(owner(3)));
    assert_eq!(scene.run(subscribe(3)), Reply::Done);
}

#[test]
fn a_delayed_will_is_cancelled_by_a_resume_and_sent_by_a_clean_start_or_the_expiry() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 10, Some(5)));
    scene.run(disconnect(1, 10, true));
    scene.wait(4);
    scene.run(connect(2, 10, Some(5)));
    scene.run(disconnect(2, 10, true));
    scene.run(with(connect(3, 10, Some(99)), true, false));
    scene.run(disconnect(3, 10, true));
    scene.wait(9);
    assert_eq!(scene.wills, [2]);
    scene.wait(1);
    assert_eq!(scene.wills, [2, 3]);
    scene.run(connect(4, 0, Some(0)));
    scene.run(disconnect(4, 0, false));
    assert_eq!(scene.wills, [2, 3]);
}

#[test]
fn a_will_is_sent_again_until_its_confirm_is_stored() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 0, Some(0)));
    scene.run(disconnect(1, 0, true));
    scene.fail_over();
    scene.run(Command::WillSent { connection: 1 });
    scene.fail_over();
    assert_eq!((&scene.wills[..], scene.table.bytes), (&[1, 1][..], 0));
}

#[test]
fn every_will_of_a_dead_broker_is_sent_and_no_other() {
    let mut scene = Scene::new(LIMITS);
    for connection in 1..=600 {
        scene.run_for(&connection.to_string(), connect(connection, 10, Some(0)));
    }
    while scene
        .table
        .drop_owners(|registration| registration.broker == BrokerId(0), 0)
    {}
    scene.wait(0);
    scene.wills.sort_unstable();
    assert_eq!(scene.wills, (1..=600).step_by(2).collect::<Vec<_>>());
    assert_eq!(scene.evicted.len(), 300);
}

#[test]
fn a_failed_connect_leaves_the_session_as_it_was() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 10, Some(0)));
    scene.run(Command::Withdraw { connection: 1 });
    assert_eq!(
        scene.run(connect(2, 10, None)),
        Reply::Connected(Previous::Unknown)
    );
    assert_eq!(
        scene.run(with(connect(3, 10, None), false, true)),
        Reply::Connected(Previous::Unsaved(InFlight::default()))
    );
    scene.run(subscribe(3));
    scene.run(disconnect(3, 10, true));
    scene.run(connect(4, 1, None));
    scene.run(Command::Withdraw { connection: 4 });
    scene.wait(9);
    scene.fail_over();
    assert_eq!(
        (scene.run(connect(5, 10, None)), scene.wills.len()),
        (resumed(), 0)
    );
}

#[test]
fn a_failed_connect_neither_cancels_a_will_nor_renews_the_session() {
    let mut scene = Scene::new(LIMITS);
    scene.run(connect(1, 10, Some(5)));
    scene.run(subscribe(1));
    scene.run(disconnect(1, 10, true));
    scene.wait(4);
    scene.run(connect(2, 10, None));
    scene.run(Command::Withdraw { connection: 2 });
    scene.wait(6);
    assert_eq!(scene.wills.len(), 1);
    assert_eq!(
        scene.run(connect(3, 10, None)),
        Reply::Connected(Previous::Ended)
    );
}

#[test]
fn no_session_expires_while_the_cluster_is_held() {
    let mut scene = Scene::new(LIMITS);
    scene.table.is_held = true;
    scene.run(connect(1, 10, None));
    scene.run(subscribe(1));
    scene.run(disconnect(1, 10, true));
    scene.wait(1_000);
    scene.wait(20);
    assert_eq!(scene.run(connect(2, 10, None)), resumed());
}

#[test]
fn a_full_table_still_resumes_its_sessions() {
    let mut scene = Scene::new(Limits {
        sessions_max: 1,
        ..LIMITS
    });
    scene.run(connect(1, 10, None));
    scene.run(subscribe(1));
    scene.run(disconnect(1, 10, true));
    assert_eq!(scene.run_for("other", connect(2, 10, None)), Reply::Full);
    assert_eq!(scene.run(connect(3, 10, Some(0))), resumed());
}

#[test]
fn the_sessions_of_a_deleted_virtual_host_are_forgotten() {
    let mut scene = Scene::new(LIMITS);
    for scope in ["a", "a/b", "b"] {
        scene
            .table
            .run(&key(scope, "c"), connect(1, FOR_EVER, None), 0);
    }
    scene.table.drop_scopes(|scope| scope != "a/b");
    assert_eq!(
        scene
            .table
            .sessions
            .keys()
            .map(|key| split(key).0)
            .collect::<Vec<_>>(),
        ["a", "b"]
    );
}

#[test]
fn a_stranger_changes_nothing_until_its_rights_are_checked() {
    for user in [Some("ann"), None] {
        let mut scene = Scene::new(LIMITS);
        scene.run(by(connect(1, 10, Some(0)), user, false));
        scene.run(subscribe(1));
        scene.fail_over();
        let records = scene.log.len();
        let stranger = |is_checked| {
            by(
                with(connect(2, 10, None), false, true),
                Some("bob"),
                is_checked,
            )
        };
        let foreign = Reply::Foreign {
            has_user: user.is_some(),
            subscriptions: vec![Subscription::default()],
        };
        assert_eq!(scene.run(stranger(false)), foreign);
        assert_eq!(
            (scene.log.len(), scene.wills.len(), scene.evicted.len()),
            (records, 0, 0)
        );
        assert_eq!(scene.run(stranger(true)), resumed());
        scene.run(disconnect(2, 10, true));
        assert_eq!(
            scene.run(by(connect(3, 10, None), Some("bob"), false)),
            resumed()
        );
        scene.run(disconnect(3, 10, true));
        scene.wait(10);
        assert_eq!(
            scene.run(by(connect(4, 10, None), Some("ann"), false)),
            Reply::Connected(Previous::Ended)
        );
    }
}

/// The user that the next coordinator finds.
fn stored_user(scene: &mut Scene) -> Option<&str> {
    scene.fail_over();
    scene.table.sessions[&key("/", "c")].head.user.as_deref()
}

#[test]
fn a_session_that_was_connected_below_level_11_gets_its_user() {
    for mut command in [subscribe(1), disconnect(1, 10, true)] {
        if let Command::Save { user, .. } | Command::Disconnect { user, .. } = &mut command {
            *user = Some("ann".into());
        }
        let mut scene = Scene::new(LIMITS);
        scene.run(by(connect(1, 10, None), None, false));
        scene.run(command);
        assert_eq!(stored_user(&mut scene), Some("ann"));
    }
}

#[test]
fn a_failed_connect_leaves_the_session_to_its_user() {
    for user in [Some("ann"), Some("bob"), None] {
        let mut scene = Scene::new(LIMITS);
        scene.run(by(connect(1, 10, None), user, false));
        scene.run(subscribe(1));
        scene.run(disconnect(1, 10, true));
        scene.run(by(connect(2, 10, None), Some("bob"), true));
        assert_eq!(stored_user(&mut scene), Some("bob"));
        scene.run(Command::Withdraw { connection: 2 });
        assert_eq!(stored_user(&mut scene), user);
    }
}

#[test]
fn the_connect_of_an_older_broker_has_no_claim() {
    let mut command = serde_json::to_value(connect(1, 10, None)).unwrap();
    command["Connect"]
        .as_object_mut()
        .unwrap()
        .remove("claim")
        .unwrap();
    let read = serde_json::from_value(command).unwrap();
    assert!(matches!(read, Command::Connect { claim: None, .. }));
}

#[test]
fn the_next_coordinator_knows_the_shared_messages_that_a_session_has_taken() {
    let mut scene = Scene::new(LIMITS);
    let find = |scene: &mut Scene| scene.run_for("any", Command::FindTaken { marks: vec![7, 8] });
    let mut in_flight = InFlight::default();
    in_flight.sent.shared_marks = vec![6, 7];
    scene.run(connect(1, 10, None));
    scene.run(Command::Save {
        connection: 1,
        subscriptions: None,
        in_flight: Some(in_flight),
        user: None,
    });
    assert_eq!(find(&mut scene), Reply::Taken(vec![7]));
    scene.fail_over();
    assert_eq!(find(&mut scene), Reply::Taken(vec![7]));
    scene.run(with(connect(2, 10, None), true, true));
    assert_eq!(find(&mut scene), Reply::Taken(Vec::new()));
}
