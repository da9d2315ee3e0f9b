//! `millrace user put`.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use api::admin::{ErrorCode, Outcome, Permission, UserChange};
use api::client::Admin;
use api::secret::Secret;
use clap::ArgGroup;

use crate::output::{Format, note, show};

/// More than the brokers accept, so a password that is cut here is refused.
const INPUT_BYTES_MAX: u64 = 4_096;

#[derive(clap::Args)]
#[command(group(ArgGroup::new("patterns").multiple(true).requires("vhosts")))]
pub(super) struct Args {
    /// Name of the user
    name: String,
    /// File with the user's new password; - is standard input
    #[arg(long, value_name = "FILE")]
    new_password_file: Option<PathBuf>,
    /// Tags to add, such as monitoring, editor or administrator
    #[arg(long = "tag", value_name = "TAG", value_delimiter = ',')]
    tags: Vec<String>,
    /// Tags to remove
    #[arg(long = "remove-tag", value_name = "TAG", value_delimiter = ',')]
    remove_tags: Vec<String>,
    /// The virtual host of --configure, --write and --read; may be repeated
    #[arg(long = "vhost", value_name = "VHOST", requires = "patterns")]
    vhosts: Vec<String>,
    /// The queues and exchanges that the user may declare and delete
    #[arg(long, value_name = "REGEX", group = "patterns")]
    configure: Option<String>,
    /// The queues and exchanges that the user may write to
    #[arg(long, value_name = "REGEX", group = "patterns")]
    write: Option<String>,
    /// The queues and exchanges that the user may read from
    #[arg(long, value_name = "REGEX", group = "patterns")]
    read: Option<String>,
    /// Remove the user's permission in this virtual host; may be repeated
    #[arg(long = "remove-vhost", value_name = "VHOST")]
    remove_vhosts: Vec<String>,
    /// Show the user as it would be, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let name = &args.name;
    let before = match admin.user(name).await {
        Err(error)
            if error.code() == Some(ErrorCode::NotFound)
                && args.remove_tags.is_empty()
                && args.remove_vhosts.is_empty() =>
        {
            BTreeMap::new()
        }
        found => found?.grants.permissions,
    };
    let mut permissions: BTreeMap<_, _> = args
        .remove_vhosts
        .iter()
        .map(|vhost| (vhost.clone(), None))
        .collect();
    for vhost in &args.vhosts {
        ensure!(
            !args.remove_vhosts.contains(vhost),
            "give --vhost or --remove-vhost for '{vhost}', not both"
        );
        let pattern = |given: &Option<String>, of: fn(&Permission) -> &String| {
            given
                .as_ref()
                .or_else(|| before.get(vhost).map(of))
                .cloned()
                .unwrap_or_default()
        };
        let permission = Permission {
            configure: pattern(&args.configure, |old| &old.configure),
            write: pattern(&args.write, |old| &old.write),
            read: pattern(&args.read, |old| &old.read),
        };
        permissions.insert(vhost.clone(), Some(permission));
    }
    let change = UserChange {
        password: args
            .new_password_file
            .as_deref()
            .map(password)
            .transpose()?,
        add_tags: args.tags,
        remove_tags: args.remove_tags,
        permissions,
        dry_run: args.dry_run,
        ..UserChange::default()
    };
    let put = admin.change_user(name, &change).await?;
    show(format, &put, |put| {
        super::summary(std::slice::from_ref(&put.object))
    })?;
    let outcome = match put.outcome {
        Outcome::Created => "created",
        Outcome::Altered => "changed",
        Outcome::Unchanged => "unchanged",
    };
    let verb = if args.dry_run { "would be" } else { "is" };
    note(&format!("user '{name}' {verb} {outcome}"));
    if !put.object.has_password {
        note("the user has no password; --new-password-file sets one");
    }
    Ok(())
}

fn password(file: &Path) -> Result<Secret> {
    let text = if file == Path::new("-") {
        ensure!(
            !io::stdin().is_terminal(),
            "a terminal would show the password; pipe it in, or name a file"
        );
        io::read_to_string(io::stdin().take(INPUT_BYTES_MAX))
    } else {
        crate::access::read(file)
    };
    let text =
        text.with_context(|| format!("--new-password-file: cannot read {}", file.display()))?;
    let line = text
        .trim_start_matches('\u{feff}')
        .trim_end_matches(['\r', '\n']);
    ensure!(
        !line.is_empty() && !line.contains(char::is_control),
        "--new-password-file must hold one line of text"
    );
    Ok(Secret::new(line))
}
