//! `millrace console`: the address of the web console. On Kubernetes it forwards the port.

use anyhow::{Result, ensure};
use operator_plugin::{Account, Selection, Service};
use serde_json::json;

use super::Target;
use super::target::ManagementAddress;
use crate::output::{self, Format};
use crate::plugin;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The local port for a cluster on Kubernetes [default: a free one]
    #[arg(long)]
    port: Option<u16>,
    #[command(flatten)]
    management: ManagementAddress,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    selection: Selection,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (format, selection) = (args.target.output, plugin::selection(args.selection));
    if plugin::is_active() || selection != Selection::default() {
        return forward(selection, args.port.unwrap_or_default(), format).await;
    }
    ensure!(
        args.port.is_none(),
        "--port is for a cluster on Kubernetes; name one with --cluster or --namespace"
    );
    let url = format!(
        "{}/console/",
        args.management.open(&args.target).await?.origin()
    );
    output::done(format, &json!({ "url": url }), &url)
}

/// Prints the command that shows the password, and never the password.
async fn forward(selection: Selection, port: u16, format: Format) -> Result<()> {
    let cluster = plugin::find(selection.clone()).await?;
    let (namespace, name) = (&cluster.namespace, &cluster.name);
    ensure!(
        cluster.has_console(),
        "{name} serves no console; remove millrace.console from its spec.config"
    );
    let url = format!(
        "{}/console/",
        cluster.forward(Service::Management, port).await?.0
    );
    let logins = cluster.accounts(Service::Management).await?;
    output::done(
        format,
        &json!({ "url": url, "namespace": namespace, "logins": logins }),
        &url,
    )?;
    if let Some(Account { user, secret, .. }) = logins.first() {
        let file = selection.kubeconfig.map(|path| path.display().to_string());
        let mut kubectl = "kubectl".to_owned();
        for (flag, value) in [("--kubeconfig", file), ("--context", selection.context)] {
            kubectl
                .extend(value.map(|value| format!(" {flag} '{}'", value.replace('\'', r"'\''"))));
        }
        output::note(&format!("log in as {user}; this prints the password:"));
        output::note(&format!(
            "  {kubectl} -n {namespace} get secret {secret} -o jsonpath='{{.data.password}}' | base64 -d"
        ));
    } else {
        output::note(
            "log in as a user of the management API, such as a User with tags: [administrator]",
        );
    }
    output::note(&format!("forwarding {namespace}/{name}; stop with Ctrl-C"));
    std::future::pending().await
}
