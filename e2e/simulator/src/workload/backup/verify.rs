//! Runs `millrace backup verify`, and reads its answer.

use std::fmt;
use std::net::Ipv4Addr;

use serde::Deserialize;
use simulated_os::host::Host;
use simulated_os::process::Process;
use simulated_os::{random, trace};

use crate::check;
use crate::store::{self, Snapshot};
use crate::world::World;

const RESTORABLE: &str = "restorable";

#[derive(Deserialize)]
struct Answer {
    timelines: [Report; 1],
}

#[derive(Debug, Default, Deserialize)]
pub(super) struct Report {
    pub(super) timeline: String,
    points: Vec<Points>,
    backups: Vec<Named>,
    damage: Vec<Damage>,
}

/// Consecutive points with one state.
#[derive(Debug, Deserialize)]
struct Points {
    from_ms: Option<i64>,
    to_ms: Option<i64>,
    state: String,
}

#[derive(Debug, Deserialize)]
struct Named {
    name: String,
    state: String,
}

#[derive(Debug, Deserialize)]
struct Damage {
    object: String,
    problem: String,
}

pub(super) async fn run(world: &World, number: u8, snapshot: &Snapshot, timeline: &str) -> Report {
    let (name, address) = (
        format!("verify{number}"),
        Ipv4Addr::new(10, 1, 1, number + 1),
    );
    let host = Host::new(&name, address, &world.directory).expect("the folder can be made");
    store::give_keys(&host);
    let (url, endpoint, keys) = (&snapshot.url, store::ENDPOINT, store::KEYS_FOLDER);
    let command = format!(
        "backup verify {url} --timeline {timeline} --endpoint {endpoint} --keys-dir {keys} -o json"
    );
    let process = Process::spawn(&host, &world.binary, command.split(' '), &[])
        .expect("the brokers run the same binary");
    let (status, output) = (process.ended().await, process.output());
    match serde_json::from_str(&output) {
        Ok(Answer {
            timelines: [report],
        }) => {
            trace::note(name, &report);
            report
        }
        Err(error) => {
            let detail = format_args!("{url}: {status}, {error}");
            check::fail("backup verify reports on each timeline", detail);
            Report::default()
        }
    }
}

impl Report {
    pub(super) fn has_damage(&self) -> bool {
        !self.damage.is_empty()
    }

    pub(super) fn damaged_objects(&self) -> impl Iterator<Item = &str> {
        self.damage.iter().map(|damage| damage.object.as_str())
    }

    pub(super) fn has_flipped_bit(&self) -> bool {
        self.damage
            .iter()
            .any(|damage| !damage.problem.starts_with("missing"))
    }

    /// A restore passes over the points that were taken during a first upload.
    pub(super) fn is_newest_restorable(&self) -> bool {
        let newest = self.points.iter().rfind(|run| run.state != "incomplete");
        newest.is_some_and(|run| run.state == RESTORABLE)
    }

    pub(super) fn has_restorable(&self, name: &str) -> bool {
        (self.backups.iter()).any(|backup| backup.name == name && backup.state == RESTORABLE)
    }

    /// A time within a run of restorable points.
    pub(super) fn draw_time_ms(&self) -> Option<i64> {
        let runs: Vec<_> = (self.points.iter())
            .filter(|run| run.state == RESTORABLE)
            .filter_map(|run| run.from_ms.zip(run.to_ms))
            .collect();
        let (from_ms, to_ms) = (!runs.is_empty()).then(|| *random::pick(&runs))?;
        Some(random::within(from_ms as u64..=to_ms as u64) as i64)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?}", self.points, self.backups)?;
        (self.damage.iter())
            .try_for_each(|damage| write!(f, "; {} is {}", damage.object, damage.problem))
    }
}
