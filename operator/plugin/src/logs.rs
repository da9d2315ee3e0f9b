//! The brokers' logs as one sequence of lines.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::pin::Pin;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::stream::FuturesUnordered;
use futures::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, StreamExt as _};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::LogParams;
use serde::Serialize;
use tokio::time::sleep;

use super::{Cluster, Refused, answer};

pub(super) const CONTAINER: &str = "broker";
/// A longer line is split.
const LINE_BYTES_MAX: u64 = 1 << 20;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How often a follower looks for added brokers.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);

#[derive(clap::Args, Debug)]
pub struct LogOptions {
    /// The id of one broker [default: all]
    broker: Option<u16>,
    /// Keep printing new lines, also across restarts
    #[arg(short, long)]
    follow: bool,
    /// Start with the last N lines of each broker [default: all]
    #[arg(long, value_name = "N")]
    tail: Option<u32>,
    /// Print the log of the container that ran before the present one
    #[arg(short, long, conflicts_with = "follow")]
    previous: bool,
}

#[derive(Debug, Serialize)]
pub struct LogLine {
    pub pod: String,
    /// By the node's clock.
    pub time: Timestamp,
    pub text: String,
}

impl Cluster {
    /// Passes each line to `each` until that returns false. Without `follow` the lines are merged by time.
    ///
    /// # Errors
    /// A log cannot be read. The other logs are passed on first.
    pub async fn logs(
        &self,
        options: &LogOptions,
        each: impl FnMut(&LogLine) -> Result<bool>,
    ) -> Result<()> {
        let mut pods: Vec<_> = self
            .pods()
            .await?
            .iter()
            .map(ResourceExt::name_any)
            .collect();
        ensure!(
            !pods.is_empty(),
            "{} has no pods; see its status",
            self.name
        );
        if let Some(broker) = options.broker {
            let pod = format!("{}-{broker}", self.name);
            ensure!(
                pods.contains(&pod),
                "there is no pod {pod}; the cluster has {}",
                pods.join(", ")
            );
            pods = vec![pod];
        }
        let params = LogParams {
            container: Some(CONTAINER.to_owned()),
            follow: options.follow,
            previous: options.previous,
            tail_lines: options.tail.map(i64::from),
            timestamps: true,
            ..LogParams::default()
        };
        if !options.follow {
            return self.merge(&pods, &params, each).await;
        }
        let each = RefCell::new(each);
        let (mut known, mut followers) = (BTreeSet::new(), FuturesUnordered::new());
        loop {
            for pod in pods.into_iter().filter(|pod| known.insert(pod.clone())) {
                followers.push(self.follow(pod, params.clone(), |line| each.borrow_mut()(line)));
            }
            let listed = async {
                sleep(DISCOVERY_INTERVAL).await;
                self.pods().await.unwrap_or_default()
            };
            pods = tokio::select! {
                ended = followers.next() => return ended.unwrap_or(Ok(())),
                all = listed, if options.broker.is_none() => all.iter().map(ResourceExt::name_any).collect(),
            };
        }
    }

    async fn merge(
        &self,
        pods: &[String],
        params: &LogParams,
        mut each: impl FnMut(&LogLine) -> Result<bool>,
    ) -> Result<()> {
        let (mut heads, mut failures) = (Vec::new(), Vec::new());
        for pod in pods {
            match self.open_log(pod, params).await {
                Ok(mut log) => heads.extend(log.next().await?.map(|line| (line, log))),
                Err(error) => failures.push(format!("{error:#}")),
            }
        }
        while let Some(oldest) = (0..heads.len()).min_by_key(|i| heads[*i].0.time) {
            let (line, mut log) = heads.swap_remove(oldest);
            if !each(&line)? {
                break;
            }
            heads.extend(log.next().await?.map(|line| (line, log)));
        }
        ensure!(failures.is_empty(), "{}", failures.join("; "));
        Ok(())
    }

    /// A stream ends with its container, and after a long silence. The next one starts after the last line.
    async fn follow(
        &self,
        pod: String,
        mut params: LogParams,
        each: impl Fn(&LogLine) -> Result<bool>,
    ) -> Result<()> {
        let started = Timestamp::now();
        let (mut last, mut is_reported) = (None, false);
        loop {
            match self.open_log(&pod, &params).await {
                Ok(mut log) => {
                    let printed = last;
                    while let Ok(Some(line)) = log.next().await {
                        if Some(line.time) > printed && !each(&line)? {
                            return Ok(());
                        }
                        last = last.max(Some(line.time));
                    }
                    // The API takes whole seconds, and the client rounds.
                    let since = Timestamp::from_second(last.get_or_insert(started).as_second())?;
                    (params.since_time, params.tail_lines) = (Some(since), None);
                    is_reported = false;
                }
                Err(error)
                    if matches!(
                        error.downcast_ref(),
                        Some(Refused {
                            code: 401 | 403,
                            ..
                        })
                    ) =>
                {
                    return Err(error);
                }
                Err(error) if !is_reported => {
                    tracing::warn!("{error:#}; waiting for it");
                    is_reported = true;
                }
                Err(_) => {}
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn open_log(&self, pod: &str, params: &LogParams) -> Result<Log> {
        let stream = answer(self.api::<Pod>().log_stream(pod, params)).await;
        Ok(Log {
            stream: Box::pin(stream.with_context(|| format!("cannot read the log of {pod}"))?),
            pod: pod.to_owned(),
            time: Timestamp::UNIX_EPOCH,
        })
    }
}

struct Log {
    stream: Pin<Box<dyn AsyncBufRead>>,
    pod: String,
    /// Of the last line. The rest of a split line has none of its own.
    time: Timestamp,
}

impl Log {
    async fn next(&mut self) -> Result<Option<LogLine>> {
        let mut bytes = Vec::new();
        let read = (&mut self.stream)
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut bytes)
            .await;
        if read.with_context(|| format!("the log of {} broke off", self.pod))? == 0 {
            return Ok(None);
        }
        let line = String::from_utf8_lossy(&bytes);
        let mut text = line.trim_end_matches('\n');
        if let Some((time, rest)) = text.split_once(' ')
            && let Ok(time) = time.parse()
        {
            (self.time, text) = (time, rest);
        }
        Ok(Some(LogLine {
            pod: self.pod.clone(),
            time: self.time,
            text: text.to_owned(),
        }))
    }
}
