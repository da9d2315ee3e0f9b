//! Draws the faults of a run.

use std::rc::Rc;

use broker_runtime::clock::sleep;
use broker_runtime::process;

use super::topology::PUBLISHED;
use super::world::World;

impl World {
    pub(super) async fn disturb(self: Rc<Self>) {
        let every = self.plan.fault_every_ms;
        loop {
            sleep(self.run.ms(every / 4, every * 2)).await;
            if !self.run.is_rough() {
                return;
            }
            let brokers = &self.plan.brokers;
            let way = [(); 2].map(|()| self.run.one_of(brokers).unwrap());
            let (one, other) = way.into();
            let during = self.run.ms(20, every * 5);
            match self.run.roll(100) {
                0..14 => {
                    self.run.count("killed");
                    self.restart(one, during);
                }
                14..20 => {
                    self.run.count("power lost");
                    self.cut_power(one, during);
                }
                20..26 => self.cut_power_at_sync(one, during),
                26..28 => {
                    self.run.count("power lost everywhere");
                    for broker in brokers {
                        self.cut_power(*broker, self.run.ms(20, every));
                    }
                }
                28..45 => {
                    self.run.count("connections lost");
                    self.run.note(|| format!("{one} loses {other}"));
                    self.network.lose((one, other));
                }
                45..60 => {
                    self.run.count("cut");
                    self.run.note(|| format!("{one} is cut from {other}"));
                    self.network.cut((one, other), during);
                }
                60..70 => {
                    self.run.count("isolated");
                    self.run.note(|| format!("{one} is isolated"));
                    for other in brokers.iter().filter(|other| **other != one) {
                        self.network.cut((one, *other), during);
                        self.network.cut((*other, one), during);
                    }
                }
                70..76 if self.plan.is_mixed => {
                    self.run.count("deleted");
                    let name = self.run.one_of(&PUBLISHED).unwrap();
                    self.ledger.deleted(self.topology.replace(name));
                }
                _ => self.change_leader(),
            }
        }
    }

    fn change_leader(&self) {
        if !self.plan.runs_raft {
            return self.log.elect(true);
        }
        for up in self.up.borrow().values() {
            let groups = up.groups.clone();
            if let Some(group) = up.group().filter(|group| !group.progress().is_empty()) {
                self.run.count("handed over");
                process::spawn(up.process, async move {
                    groups.hand_over().await;
                    // A real broker stops here. This one stays, and refuses writes until another takes the leadership.
                    group.hand_over();
                });
            }
        }
    }
}
