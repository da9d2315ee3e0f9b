//! `millrace check`: manifests, without running anything.

use anyhow::{Result, bail};
use operator_local::manifest::{self, Manifests};

use crate::manifests::{Files, dry_run};
use crate::output;

#[derive(clap::Args)]
#[command(mut_arg("paths", |paths| paths.required(true)))]
pub(crate) struct Args {
    #[command(flatten)]
    files: Files,
}

/// Prints how many resources are right, or every problem as `file:line: field: reason`. What only may be a
/// mistake is printed likewise and is none.
pub(crate) fn run(args: &Args) -> Result<()> {
    let sources = args.files.sources();
    let clusters = manifest::read_clusters(&sources)?;
    let (mut problems, mut warnings) = (Vec::new(), Vec::new());
    for manifests in &clusters {
        if let Some(brokers) = manifests.brokers() {
            problems.extend(manifests.too_large_for(brokers));
        }
        problems.extend(dry_run(manifests, &mut warnings)?);
        warnings.extend(manifests.only_for_local_mode());
    }
    manifest::refuse(problems)?;
    for manifests in &clusters {
        for line in &manifests.skipped {
            output::print(&format!("skipped, not a Millrace resource: {line}\n"))?;
        }
        for problem in &manifests.doubtful {
            output::print(&format!("{problem}\n"))?;
        }
    }
    for warning in &warnings {
        output::print(&format!("{warning}\n"))?;
    }
    let resources: usize = clusters.iter().map(Manifests::len).sum();
    // A wrong path in a pipeline is not to pass for right manifests.
    if resources == 0 {
        bail!("{sources}: no Millrace resource is in there; their apiVersion is millrace.dev/v1");
    }
    let subject = if resources == 1 {
        "resource is"
    } else {
        "resources are"
    };
    output::print(&format!("{resources} {subject} right\n"))
}
