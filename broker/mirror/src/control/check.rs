//! Judges a link before it exists. It changes nothing on either side.

use std::collections::BTreeMap;

use api::admin::{KafkaSource, LinkCredentials, LinkFinding, LinkReport, LinkSpec, MirrorWrites};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, listed, printable, report, warning};
use kafka_wire::messages::{api_versions, metadata};
use kafka_wire::{ApiKey, Str};
use machine::access::acl::Operation;
use machine::metadata::image::Image;

use super::configs::{self, Choice};
use super::member::members;
use super::observed::ends_failed;
use super::reconcile::configs_failed;
use super::registry::Registry;
use super::topics::{self, Catalog};
use super::{Control, acls, offsets, patterns, survey};
use crate::client::{Error, Login, Source};

/// The first release of Kafka with each version of `Fetch`.
const RELEASES: [(i16, &str); 8] = [
    (10, "2.1"),
    (11, "2.3"),
    (12, "2.7"),
    (13, "3.1"),
    (15, "3.5"),
    (16, "3.7"),
    (17, "3.9"),
    (18, "4.1"),
];

/// Kafka does not tell its release, so the versions of its APIs stand for it.
fn product(versions: &api_versions::Response, catalog: &Catalog) -> (String, Option<LinkFinding>) {
    let fetch = versions
        .api_keys
        .iter()
        .find(|api| api.api_key == ApiKey::Fetch as i16);
    let release = RELEASES
        .iter()
        .rfind(|(version, _)| fetch.is_some_and(|api| api.max_version >= *version));
    let Some((_, release)) = release else {
        return (
            "Kafka before 2.1".to_owned(),
            Some(blocker(
                Reason::TooOld,
                "",
                "A link needs Kafka 2.1 or later. Upgrade the source.",
            )),
        );
    };
    let is_millrace = versions
        .supported_features
        .iter()
        .any(|of| of.name == machine::metadata::feature::NAME);
    let name = match &catalog.cluster_id {
        _ if is_millrace => "Millrace".to_owned(),
        Some(id) if id.starts_with("redpanda.") => "Redpanda".to_owned(),
        _ => format!("Kafka {release} or later"),
    };
    let id = catalog.cluster_id.as_deref().unwrap_or("unknown");
    (
        printable(&format!(
            "{name}, cluster {id}, {}",
            counted(catalog.brokers.len(), "broker")
        )),
        None,
    )
}

async fn versions(source: &Source) -> Result<api_versions::Response, Error> {
    let request = api_versions::Request {
        client_software_name: Str::from_static("millrace"),
        client_software_version: Str::from_static(env!("CARGO_PKG_VERSION")),
        ..Default::default()
    };
    survey::with_timeout(source.call_any(&request)).await
}

/// The topics that would be mirrors, and the findings about the others.
fn topics_of(
    name: &str,
    spec: &KafkaSource,
    image: &Image,
    catalog: &Catalog,
) -> (Vec<String>, Vec<LinkFinding>) {
    let mirrors = members(image, name);
    let plan = topics::plan(catalog, &spec.topics, &mirrors, &|name| {
        image.topic_names.contains_key(name)
    });
    let mut findings = plan.findings;
    let stops = plan
        .stop
        .iter()
        .map(|(of, stop)| blocker(stop.cause.into(), &of.name, &stop.message));
    findings.extend(stops);
    findings.extend(patterns::without_topic(&spec.topics, catalog));
    let copying = mirrors
        .iter()
        .filter(|of| of.is_copying() && catalog.origin(of).is_some());
    let mut names: Vec<String> = copying
        .map(|of| of.name.to_string())
        .chain(plan.create)
        .collect();
    names.sort();
    if names
        .iter()
        .any(|name| catalog.topics.get(name).is_some_and(|of| of.id.is_none()))
    {
        let message = "The source has no topic ids, as before Kafka 2.8. A topic that is created again is noticed only by its last batch.";
        findings.push(warning(Reason::NoTopicIds, "", message));
    }
    (names, findings)
}

async fn missing_rights(source: &Source, spec: &KafkaSource, names: &[String]) -> Vec<LinkFinding> {
    let named = |name: &String| metadata::MetadataRequestTopic {
        name: Some(Str::from(name.as_str())),
        ..Default::default()
    };
    let request = metadata::Request {
        topics: Some(names.iter().map(named).collect()),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..Default::default()
    };
    let topics = match survey::with_timeout(source.call_any(&request)).await {
        Ok(response) => response.topics,
        Err(error) => {
            return vec![warning(
                Reason::RightsUnknown,
                "",
                format!("The rights on the topics are not checked: {error}."),
            )];
        }
    };
    let write = (spec.writes == MirrorWrites::Forward).then_some(Operation::Write);
    let missing = |operation: Operation| {
        let lacks = |bits: i32| bits != i32::MIN && bits & (1 << operation as i8) == 0;
        let denied = topics
            .iter()
            .filter(|of| lacks(of.topic_authorized_operations));
        let denied: Vec<&Str> = denied.filter_map(|of| of.name.as_ref()).collect();
        (!denied.is_empty()).then(|| {
            blocker(
                Reason::MissingRight,
                "",
                format!(
                    "Allow the link's user {operation:?} on {} at the source.",
                    listed(denied)
                ),
            )
        })
    };
    [Operation::Read]
        .into_iter()
        .chain(write)
        .filter_map(missing)
        .collect()
}

async fn records_and_configs(
    source: &Source,
    catalog: &Catalog,
    names: &[String],
) -> Vec<LinkFinding> {
    let spans = survey::spans(source, catalog, names).await.into_iter();
    let mut findings = ends_failed(
        spans
            .filter_map(|(name, spans)| Some((name, spans.err()?)))
            .collect(),
    );
    let (mut choices, mut failures) = (BTreeMap::new(), Vec::new());
    for (name, configs) in survey::configs(source, names).await {
        match configs {
            Ok(configs) => drop(choices.insert(name, Choice::of(&configs))),
            Err(error) => failures.push((name, error)),
        }
    }
    findings.extend(configs::left_out(&choices));
    findings.extend(configs_failed(failures));
    findings
}

/// The parts that no link copies, and those that this spec leaves out.
fn left_out(spec: &KafkaSource) -> Vec<LinkFinding> {
    let parts = [
        (
            true,
            "users",
            "Passwords, quotas and delegation tokens are not copied. Create the users here.",
        ),
        (
            spec.groups.include.is_empty(),
            "groups",
            "No group's offsets are copied. Name the groups in the link.",
        ),
        (
            !spec.acls,
            "acls",
            "ACLs are not copied, because the link does not ask for them.",
        ),
        (
            spec.registry.is_none(),
            "schemas",
            "Schemas are not copied, because the link names no registry.",
        ),
    ];
    let parts = parts.into_iter().filter(|(applies, ..)| *applies);
    parts
        .map(|(_, subject, message)| warning(Reason::LeftOut, subject, message))
        .collect()
}

impl Control {
    pub(crate) async fn check(
        &self,
        name: &str,
        spec: &LinkSpec,
        credentials: &LinkCredentials,
    ) -> LinkReport {
        let checked = match &spec.kafka {
            Some(spec) => Box::pin(self.examine(name, spec, credentials)).await,
            None => Err("the link has no source of the kind Kafka".to_owned()),
        };
        checked.unwrap_or_else(|why| {
            let finding = blocker(
                Reason::SourceUnavailable,
                "",
                format!("The source cannot be checked: {why}."),
            );
            report(Vec::new(), vec![finding], "", "The link would not work.")
        })
    }

    async fn examine(
        &self,
        name: &str,
        spec: &KafkaSource,
        credentials: &LinkCredentials,
    ) -> Result<LinkReport, String> {
        let login = Login::from_credentials(credentials)?;
        let source = Source::new(self.outbound.clone(), spec.bootstrap.clone(), login);
        let catalog = survey::catalog(&source)
            .await
            .map_err(|error| error.to_string())?;
        let versions = versions(&source).await.map_err(|error| error.to_string())?;
        let (product, too_old) = product(&versions, &catalog);
        let image = self.metadata.image();
        let (names, mut findings) = topics_of(name, spec, &image, &catalog);
        findings.extend(too_old);
        findings.extend(missing_rights(&source, spec, &names).await);
        findings.extend(records_and_configs(&source, &catalog, &names).await);
        findings.extend(self.check_groups(&source, spec, &catalog).await);
        if spec.acls {
            let wanted = acls::wanted(&source, &image, name, &spec.topics).await;
            findings.extend(wanted.map_or_else(|finding| vec![finding], |(_, left_out)| left_out));
            findings.extend(self.unenforced_acls());
        }
        if let Some(url) = &spec.registry {
            findings.extend(
                self.check_schemas(&Registry::new(
                    &self.outbound,
                    url,
                    credentials,
                    Default::default(),
                )?)
                .await,
            );
        }
        findings.extend(left_out(spec));
        let done = format!("The link would copy {}.", counted(names.len(), "topic"));
        Ok(LinkReport {
            source: Some(product),
            ..report(
                names,
                findings,
                &done,
                "The link would not copy everything that it names.",
            )
        })
    }

    async fn check_groups(
        &self,
        source: &Source,
        spec: &KafkaSource,
        catalog: &Catalog,
    ) -> Vec<LinkFinding> {
        let (groups, mut findings) =
            offsets::selected(source, &catalog.brokers, &spec.groups).await;
        let (fetched, failures) = offsets::fetch_all(source, groups, false).await;
        findings.extend(failures);
        if fetched.is_empty() {
            return findings;
        }
        let own = self.coordinators.groups().await;
        let has_members = |id: &str| {
            own.iter()
                .any(|of| of.summary.id == id && of.summary.members > 0)
        };
        let in_use = fetched.iter().filter(|(id, _)| has_members(id));
        findings.extend(in_use.map(|(id, _)| {
            warning(
                Reason::GroupInUse,
                id,
                format!("The group '{id}' has members here, so its offsets are not copied."),
            )
        }));
        findings
    }
}
