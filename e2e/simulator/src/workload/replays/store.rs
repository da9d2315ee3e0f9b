//! The dead letters of one topic or queue in the admin API, and their jobs.

use serde_json::{Value, json};
use simulated_os::trace;

use crate::client::{admin, back_off};
use crate::cluster::Cluster;

/// The brokers remember 100 jobs.
pub(super) const JOBS_MAX: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Replay,
    ReplayTo,
    Drop,
}

pub(super) struct Store<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) name: &'static str,
    pub(super) is_queue: bool,
    /// Of [`Action::ReplayTo`].
    pub(super) target: &'static str,
}

impl Store<'_> {
    /// `options` has the other fields of the job.
    pub(super) async fn start(&self, number: usize, action: Action, mut options: Value) {
        options["action"] = match action {
            Action::Replay => json!("replay"),
            Action::ReplayTo => json!({"replay_to": self.target}),
            Action::Drop => json!("drop"),
        };
        let path = self.path(&format!("jobs/{}", id(number)));
        admin::insist(self.cluster, "PUT", &path, &options).await;
    }

    /// Returns the job's last state.
    pub(super) async fn await_end(&self, number: usize) -> Value {
        loop {
            let jobs = admin::get(self.cluster, &self.path("jobs")).await;
            let mut jobs = jobs.as_array().into_iter().flatten();
            if let Some(job) = jobs.find(|job| job["id"] == id(number))
                && job["state"] != "waiting"
                && job["state"] != "running"
            {
                trace::note("replays", format_args!("{} has {job}", self.name));
                return job.clone();
            }
            back_off().await;
        }
    }

    /// The number in the body of each open letter, or of each ready message.
    pub(super) async fn list(&self) -> Vec<usize> {
        let (mut search, mut numbers) = (json!({"limit": 1_000}), Vec::new());
        loop {
            let page = admin::insist(self.cluster, "POST", &self.path("search"), &search).await;
            let letters = page["letters"].as_array().into_iter().flatten();
            let number = |letter: &Value| letter["excerpt"]["text"].as_str()?.parse::<usize>().ok();
            numbers.extend(letters.filter_map(number));
            if page["next"].is_null() {
                return numbers;
            }
            search["from"] = page["next"].clone();
        }
    }

    fn path(&self, rest: &str) -> String {
        let query = if self.is_queue { "?vhost=%2F" } else { "" };
        format!("/v1/dead-letters/{}/{rest}{query}", self.name)
    }
}

fn id(number: usize) -> String {
    format!("job-{number}")
}
