//! `millrace health`: the health check of a container.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use api::http::{self, Tls};

use crate::output;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The broker's admin listener. With TLS it needs millrace.admin.plaintext=probes.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:9644")]
    admin: String,
    /// Wait this long for the broker to become ready
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    wait: u32,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let client = http::builder(&Tls::default())?
        .no_proxy()
        .timeout(REQUEST_TIMEOUT)
        .build()?;
    let deadline = Instant::now() + Duration::from_secs(args.wait.into());
    loop {
        match ask(&client, &args.admin).await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(RETRY_INTERVAL).await,
            answer => return answer.and_then(|()| output::print("ready\n")),
        }
    }
}

async fn ask(client: &reqwest::Client, admin: &str) -> Result<()> {
    let url = format!("http://{}/readyz", admin.trim_start_matches("http://"));
    let answer = client.get(url).send().await;
    let answer = answer.with_context(|| format!("no broker answers at {admin}"))?;
    let is_ready = answer.status().is_success();
    let state = answer.text().await.unwrap_or_default();
    ensure!(is_ready, "the broker is not ready: {}", state.trim());
    Ok(())
}
