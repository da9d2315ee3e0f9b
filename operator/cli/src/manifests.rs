//! Manifests for `check` and `local`: the flags that name them, and the brokers' verdict on them.
//!
//! The operator plans the requests and the broker judges them. Only this crate sees both.

use std::path::PathBuf;

use api::admin::{ErrorCode, UserSpec, level_warning};
use api::config::tiering::{ENABLE, NO_STORE, SYSTEM_ENABLE};
use broker::admin::DryRun;
use operator::plan;
use operator_local::manifest::{Document, Located, Manifests, Problem, Sources};

/// The largest replication factor that a manifest may state. `Manifests::fit` judges by the real number of brokers.
pub(crate) const BROKERS: u16 = 15;

#[derive(clap::Args)]
pub(crate) struct Files {
    /// File or directory of manifests, or - for standard input; may be repeated
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Read subdirectories too
    #[arg(short = 'R', long)]
    recursive: bool,
}

impl Files {
    pub(crate) fn sources(&self) -> Sources {
        Sources {
            paths: self.paths.clone(),
            recursive: self.recursive,
        }
    }
}

/// What the brokers of a new cluster would refuse, asked in the order in which `local` applies manifests.
pub(crate) fn refused_by_brokers(manifests: &Manifests) -> anyhow::Result<Vec<Problem>> {
    dry_run(manifests, &mut Vec::new())
}

/// As [`refused_by_brokers`], and adds the brokers' warnings to `warnings`.
pub(crate) fn dry_run(
    manifests: &Manifests,
    warnings: &mut Vec<Problem>,
) -> anyhow::Result<Vec<Problem>> {
    let config = broker::Config::parse(&manifests.broker_properties(), &[]);
    let config = match (config, &manifests.cluster) {
        (Ok(config), _) => config,
        (Err(invalid), Some(Located { resource, document })) => {
            let keys = resource.spec.config.keys();
            return Ok(vec![about_entry(
                document,
                "spec.config",
                keys,
                invalid.to_string(),
            )]);
        }
        (Err(invalid), None) => return Err(invalid.into()),
    };
    let mut brokers = DryRun::new(config.stream_defaults(), BROKERS);
    let mut problems = Vec::new();
    if let Some(Located { resource, document }) = &manifests.cluster {
        let warning = resource.spec.feature_level.and_then(level_warning);
        warnings.extend(warning.map(|warning| document.problem("spec.featureLevel", warning)));
        brokers.configure(&config);
        if !config.base.settings.contains_key(SYSTEM_ENABLE) {
            problems.extend(tiering_without_store(manifests, warnings));
        }
    }
    for Located { resource, document } in &manifests.topics {
        let spec = plan::topic::creation(&resource.spec);
        if let Err(error) = brokers.topic(resource.broker_name(), spec) {
            let field = match error.field.as_deref() {
                Some("name") if resource.spec.name.is_some() => "spec.name",
                Some("name") => "metadata.name",
                _ => "spec",
            };
            problems.push(document.problem(field, error.message));
        }
    }
    for Located { resource, document } in &manifests.queues {
        let spec = plan::queue::declaration(&resource.spec);
        if let Err(error) = brokers.queue(&resource.spec.vhost, resource.broker_name(), &spec) {
            let keys = resource.spec.arguments.keys();
            problems.push(about_entry(document, "spec.arguments", keys, error.message));
        }
    }
    for Located { resource, document } in &manifests.exchanges {
        let spec = plan::exchange::declaration(&resource.spec);
        if let Err(error) = brokers.exchange(&resource.spec.vhost, resource.broker_name(), &spec) {
            problems.push(document.problem("spec", error.message));
        }
    }
    for Located { resource, document } in &manifests.exchanges {
        for (index, entry) in resource.spec.bindings.iter().enumerate() {
            // A binding waits for a destination that is not there.
            if let Some(binding) = plan::exchange::binding(entry)
                && let Err(error) =
                    brokers.bind(&resource.spec.vhost, resource.broker_name(), binding)
                && error.code != ErrorCode::NotFound
            {
                problems.push(document.problem(&format!("spec.bindings[{index}]"), error.message));
            }
        }
    }
    for Located { resource, document } in &manifests.users {
        // The reader of the manifests has reported a refusal of the plan.
        let grants = plan::user::grants(resource).unwrap_or_default();
        let spec = UserSpec {
            grants,
            ..UserSpec::default()
        };
        if let Err(error) = brokers.user(resource.broker_name(), &spec) {
            let field = error.field.unwrap_or_default().replace("topic_p", "topicP");
            problems.push(document.problem(&format!("spec.{field}"), error.message));
        }
    }
    for Located { resource, document } in &manifests.groups {
        if let Some(Err(error)) = plan::failure::policy(resource)
            .map(|policy| brokers.failure_policy(resource.id(), policy))
        {
            problems.push(document.problem("spec", error.message));
        }
    }
    for Located { resource, document } in &manifests.links {
        let name = resource.metadata.name.as_deref().unwrap_or_default();
        if let Err(error) = broker::node::check_link(name, &plan::link::spec(&resource.spec)) {
            let field = match error.field.as_deref() {
                Some("name") => "metadata.name",
                _ => "spec",
            };
            problems.push(document.problem(field, error.message));
        }
    }
    problems.extend(refused_schemas_and_contracts(
        manifests,
        &mut brokers,
        &config,
    ));
    for Located { resource, document } in &manifests.contracts {
        let found = brokers
            .contract_warnings(resource.broker_name())
            .into_iter();
        warnings.extend(found.map(|warning| document.problem("spec.consumers", warning)));
    }
    Ok(problems)
}

/// The field `tiering` needs a store. The raw config is accepted without one, and gets a warning.
fn tiering_without_store(manifests: &Manifests, warnings: &mut Vec<Problem>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for Located { resource, document } in &manifests.topics {
        let configs = resource.spec.configs();
        let is_true = |value: &String| value.trim().eq_ignore_ascii_case("true");
        if resource.spec.tiering.is_some() {
            problems.push(document.problem("spec.tiering", NO_STORE.to_owned()));
        } else if configs.get(ENABLE).is_some_and(is_true) {
            let warning = format!("{ENABLE} has no effect without spec.objectStore of the cluster");
            warnings.push(document.problem("spec.config", warning));
        }
    }
    problems
}

/// A subject or a topic that the manifests lack may be in the cluster, so it is no problem.
fn refused_schemas_and_contracts(
    manifests: &Manifests,
    brokers: &mut DryRun,
    config: &broker::Config,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    for schema in manifests.schemas_in_order() {
        match manifests
            .schema_declaration(schema)
            .map(|spec| brokers.schema(schema.resource.subject(), &spec, config))
        {
            Ok(Err(error)) if error.code != ErrorCode::NotFound => {
                let version = error
                    .message
                    .split_once(": ")
                    .filter(|(field, _)| field.starts_with("versions["));
                let (field, reason) = version.map_or_else(
                    || ("spec".to_owned(), &*error.message),
                    |(field, reason)| (format!("spec.{field}"), reason),
                );
                problems.push(schema.document.problem(&field, reason));
            }
            Ok(_) => {}
            Err(problem) => problems.push(problem),
        }
    }
    for Located { resource, document } in &manifests.contracts {
        if let Err(error) = brokers.contract(
            resource.broker_name(),
            plan::contract::declaration(&resource.spec),
        ) && error.code != ErrorCode::NotFound
        {
            let field = if error.field.is_none_or(|field| field == "consumers") {
                "spec.consumers"
            } else {
                "spec"
            };
            problems.push(document.problem(field, error.message));
        }
    }
    problems
}

/// A problem at the entry of `map` that `message` names first, else at `spec`.
fn about_entry<'a>(
    document: &Document,
    map: &str,
    keys: impl Iterator<Item = &'a String>,
    message: String,
) -> Problem {
    let keys: Vec<&str> = keys.map(String::as_str).collect();
    let mut words = message.split(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '-' | '_'));
    let key = words.find(|word| keys.contains(word));
    let field = key.map_or_else(|| "spec".to_owned(), |key| format!("{map}.{key}"));
    document.problem(&field, message)
}
