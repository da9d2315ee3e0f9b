//! Link credit. `1drained5+2` answers a drain of consumer 1 with the count 5 and 2 ready messages.

use super::*;

fn grant(serial: u64, limit: u64, ask: Ask) -> Grant {
    Grant { serial, limit, ask }
}

impl Scene {
    fn link(&mut self, number: u32, prefetch: u32, window: u32) -> &mut Self {
        let attach = Attach {
            key: key(number),
            exclusive: false,
            prefetch,
            window,
            window_bytes: 0,
            priority: 0,
            timeout_ms: None,
        };
        self.machine
            .attach_on_credit(NOW, attach, Credit::default(), 0, &mut self.effects)
            .unwrap();
        self
    }

    fn grant(&mut self, number: u32, grant: Grant) -> &mut Self {
        self.machine
            .grant(NOW, key(number), grant, &mut self.effects);
        self
    }

    fn written(&mut self, count: u32) -> &mut Self {
        self.machine.written(NOW, key(1), count, &mut self.effects);
        self
    }

    /// The session of consumer 1 has got `held` and nothing else.
    fn recount(&mut self, epoch: u32, held: &[u64], grant: Grant) -> &mut Self {
        let count = held.len() as u64;
        self.machine
            .recount(key(1), Credit { count, grant }, epoch, &mut self.effects);
        self.machine.resume(NOW, key(1), held, &mut self.effects);
        self
    }

    fn through_snapshot(&mut self) -> &mut Self {
        let mut bytes = Vec::new();
        self.machine.encode(Version::Packed, &mut bytes);
        self.machine = Machine::decode(self.machine.config().clone(), &mut &bytes[..]).unwrap();
        self
    }
}

#[test]
fn only_a_newer_grant_changes_the_credit() {
    for mut scene in [Scene::classic(), Scene::quorum()] {
        scene.put(0..9).link(1, 0, 9).says("");
        scene.grant(1, grant(2, 2, Ask::Nothing)).says("1<0 1<1");
        scene.settle(1, &[0, 1], Outcome::Ack).says("0ok 1ok");
        scene
            .through_snapshot()
            .grant(1, grant(2, 2, Ask::Echo))
            .says("");
        scene.grant(1, grant(1, 9, Ask::Nothing)).says("");
        scene.grant(1, grant(3, 3, Ask::Echo)).says("1<2 1echo3+6");
    }
}

#[test]
fn a_lower_limit_stops_a_consumer() {
    let mut scene = Scene::classic();
    scene.link(1, 0, 9).grant(1, grant(1, 9, Ask::Nothing));
    scene.put([0]).grant(1, grant(2, 0, Ask::Nothing));
    scene.put([1]).says("1<0");
}

#[test]
fn a_drain_waits_for_the_socket_and_then_ends_the_credit() {
    let mut scene = Scene::quorum();
    scene.put(0..3).link(1, 0, 2);
    scene
        .grant(1, grant(1, u32::MAX.into(), Ask::Drain))
        .says("1<0 1<1");
    scene
        .through_snapshot()
        .written(2)
        .says("1<2 1drained4294967295+0");
    scene.through_snapshot().put([3]).written(1).says("");
}

#[test]
fn a_drain_waits_for_no_acknowledgement_unless_that_means_written() {
    let mut scene = Scene::quorum();
    scene.put(0..2).link(1, 1, 9);
    scene
        .grant(1, grant(1, 5, Ask::Drain))
        .says("1<0 1drained5+1");
    let mut scene = Scene::quorum();
    scene.put(0..2).link(1, 1, 0);
    scene.grant(1, grant(1, 5, Ask::Drain)).says("1<0");
    scene
        .settle(1, &[0], Outcome::Ack)
        .says("0ok 1<1 1drained5+0");
}

#[test]
fn lost_deliveries_get_their_credit_back_once() {
    let (mut scene, granted) = (Scene::quorum(), grant(1, 3, Ask::Nothing));
    scene
        .put(0..9)
        .link(1, 0, 9)
        .grant(1, granted)
        .says("1<0 1<1 1<2");
    scene.recount(2, &[0], granted).says("1recounted 1<1r 1<2r");
    // An earlier resume that comes late takes deliveries back, but gives no credit.
    scene
        .through_snapshot()
        .recount(1, &[0], granted)
        .says("1recounted");
}

#[test]
fn a_recount_repeats_the_answer_to_a_grant_that_has_overtaken_it() {
    let mut scene = Scene::classic();
    scene.put([0]).link(1, 0, 9);
    scene
        .grant(1, grant(2, 4, Ask::Drain))
        .says("1<0 1drained4+0");
    scene
        .recount(1, &[], grant(1, 0, Ask::Nothing))
        .says("1recounted 1<0r 1drained4+0");
}

#[test]
fn a_delivery_without_a_body_uses_no_credit() {
    let mut scene = Scene::classic();
    scene
        .put(0..3)
        .link(1, 0, 9)
        .grant(1, grant(1, 1, Ask::Nothing))
        .says("1<0");
    scene.machine.refund(key(1));
    scene.settle(1, &[0], Outcome::Ack).says("0ok 1<1");
}

#[test]
fn a_drain_in_the_pause_of_a_conversion_ends_in_the_converted_queue() {
    let (mut scene, drain) = (Scene::classic(), grant(1, 5, Ask::Drain));
    scene.put(0..2).link(1, 0, 9).machine.pause(NOW);
    scene.grant(1, drain).says("");
    scene.machine = scene
        .machine
        .converted(Config::new(Kind::Quorum), NOW, Some);
    scene
        .through_snapshot()
        .recount(1, &[], drain)
        .says("1recounted");
    scene.link(1, 0, 1).says("1<0");
    scene.written(1).says("1<1 1drained5+0");
}

#[test]
fn consumers_hear_which_of_them_is_active() {
    let mut scene = Scene::new(Kind::Quorum, |config| config.single_active_consumer = true);
    scene
        .put([0])
        .link(1, 0, 9)
        .link(2, 0, 9)
        .attach(3, 1)
        .says("1on 2off");
    scene.grant(2, grant(1, 1, Ask::Drain)).says("2drained1+1");
    scene
        .grant(2, grant(2, 2, Ask::Nothing))
        .cancel(1)
        .says("-1 2on 2<0");
    scene.attach_with(4, 1, 9).says("");
    scene.settle(2, &[0], Outcome::Ack).says("0ok 2off");
}

#[test]
fn a_consumer_sets_the_time_of_the_retry() {
    let mut scene = Scene::quorum();
    scene.put([0]).attach(1, 1).says("1<0");
    scene
        .machine
        .retry_at(NOW, key(1), 0, true, NOW + 50, &mut scene.effects);
    scene.tick(NOW + 49).says("").tick(NOW + 50).says("1<0r1");
    scene
        .machine
        .retry_at(NOW + 50, key(1), 0, false, i64::MIN, &mut scene.effects);
    scene.says("1<0r1");
}
