//! `millrace pre-stop`: the pre-stop hook of a pod whose admin API needs a login. The kubelet's own HTTP hook has no
//! client certificate.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result};
use api::http::{self, Tls, Trust};
use api::secret::Secret;

use crate::access;

/// Beyond the wait, for the handshake and the answer.
const MARGIN: Duration = Duration::from_secs(5);

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Longest wait for the verdict
    #[arg(long)]
    wait_ms: u32,
    /// The broker of this pod
    #[arg(long, env = "MILLRACE_ADMIN")]
    admin: String,
    #[arg(long, env = "MILLRACE_CA_FILE")]
    ca_file: PathBuf,
    /// The broker's key and certificate
    #[arg(long, env = "MILLRACE_CERT_FILE")]
    cert_file: PathBuf,
}

/// Returns when the broker may stop, at the latest after the wait.
pub(crate) async fn run(args: Args) -> Result<()> {
    let read = |path: &PathBuf| {
        access::read(path).with_context(|| format!("cannot read {}", path.display()))
    };
    let tls = Tls {
        trust: Trust::Pem(read(&args.ca_file)?),
        identity: Some(Secret::new(read(&args.cert_file)?)),
    };
    let timeout = Duration::from_millis(args.wait_ms.into()) + MARGIN;
    let client = http::builder(&tls)?.no_proxy().timeout(timeout).build()?;
    let url = format!("{}/v1/pre-stop?wait_ms={}", args.admin, args.wait_ms);
    let answer = client.get(url).send().await;
    let answer = answer.and_then(|answer| answer.error_for_status());
    let answer = answer.context("the broker gives no verdict")?;
    answer.text().await.context("the verdict is incomplete")?;
    Ok(())
}
