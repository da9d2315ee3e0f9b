//! Copies schemas under their ids.
//!
//! This cluster's registry is in the mode `IMPORT` meanwhile, so that it gives out no id that the source may use next.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkFinding;
use broker_contract::registration::{Candidate, Given, Judgement, Offer};
use broker_link::Reason;
use broker_link::finding::{blocker, warning};
use broker_metadata::TermEnd;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link;
use machine::metadata::registry::{self, Config, Mode, Place, Request, name};
use tokio::time::timeout;

use super::member::{Member, members};
use super::registry::{Fetched, Listing, Registry};
use super::{Control, Session, Watch, link_command};

/// The versions that are known to be equal on both sides, with their ids. They are not fetched again.
pub(super) type Compared = BTreeMap<Place, i32>;

/// Schemas that one pass holds in memory.
const FETCHED_BYTES_MAX: usize = 64 << 20;
/// A client waits 300 s for the whole check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(200);
const END_IMPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Whether a link still copies schemas.
fn is_wanted(image: &Image) -> bool {
    image.links.by_name.iter().any(|(name, link)| {
        Session::of(name, link).is_some_and(|session| session.spec.registry.is_some()) && {
            let members = members(image, name);
            !link.is_finished && (members.is_empty() || !members.iter().all(Member::is_promoted))
        }
    })
}

fn conflict((subject, number): &Place, why: &str) -> LinkFinding {
    let message = format!(
        "Version {number} of the subject '{subject}' cannot be copied: {why}. Delete the schema here permanently, or remove the registry from the link."
    );
    blocker(Reason::SchemaConflict, subject, message)
}

fn not_copied(why: &str) -> Vec<LinkFinding> {
    vec![blocker(
        Reason::SchemasNotCopied,
        "",
        format!("Schemas are not copied: {why}."),
    )]
}

/// Whether this cluster has the version already. It fails if its number or its id means another schema here.
fn is_present(
    local: &registry::Registry,
    (subject, number): &Place,
    given: &Given,
) -> Result<bool, String> {
    let id = given
        .id
        .filter(|id| *id > 0)
        .ok_or("the source gives it no id")?;
    let version = local.version(subject, *number);
    if let Some(version) = version.filter(|version| version.id != id) {
        return Err(format!(
            "it has the id {id} at the source and {} here",
            version.id
        ));
    }
    let Some(stored) = local.stored(name::context(subject), id) else {
        return Ok(false);
    };
    // A schema whose references are not here yet is judged by its import.
    let candidate = Candidate::parse(local, subject, given, false);
    if candidate.is_ok_and(|of| of.schema(None).fingerprint != stored.schema.fingerprint) {
        return Err(format!("its id {id} belongs to another schema here"));
    }
    Ok(version.is_some())
}

/// The versions that are deleted at the source and live here, newest id first. A referrer so goes before its reference.
fn to_delete(local: &registry::Registry, listing: &Listing, compared: &Compared) -> Vec<Place> {
    let is_deleted_there = |(subject, number): &Place| {
        let of_subject = listing.subjects.get(subject);
        of_subject.is_some_and(|of| !of.live.contains(number))
    };
    let is_live_here = |(subject, number): &Place| {
        local
            .version(subject, *number)
            .is_some_and(|of| !of.is_deleted)
    };
    let mut places: Vec<_> = compared
        .iter()
        .filter(|(place, _)| is_deleted_there(place) && is_live_here(place))
        .collect();
    places.sort_by_key(|(_, id)| std::cmp::Reverse(**id));
    places.into_iter().map(|(place, _)| place.clone()).collect()
}

/// The configs to set, by scope. `None` removes one. The scope of the whole registry is empty.
fn to_configure(local: &registry::Registry, listing: &Listing) -> Vec<(String, Option<Config>)> {
    let live = listing
        .subjects
        .iter()
        .filter(|(subject, of)| !of.live.is_empty() && local.subjects.contains_key(*subject));
    let scopes = live
        .map(|(subject, of)| (&**subject, of.config))
        .chain([("", listing.config)]);
    let mut changes = Vec::new();
    for (scope, wanted) in scopes {
        let own = local.own_settings(scope).config;
        if own == wanted || (scope.is_empty() && wanted.is_none()) {
            continue;
        }
        // A config only adds to the one before it.
        if wanted.is_none_or(|wanted| wanted.or(own.unwrap_or_default()) != wanted) {
            changes.push((scope.to_owned(), None));
        }
        changes.extend(wanted.map(|wanted| (scope.to_owned(), Some(wanted))));
    }
    changes
}

/// The versions that are not compared yet, by id. A reference so usually comes before its referrer.
async fn fetch_new(source: &Registry, listing: &Listing, compared: &Compared) -> Fetched {
    let places = listing
        .places()
        .filter(|place| !compared.contains_key(place));
    let mut fetched = source.versions(places.collect(), FETCHED_BYTES_MAX).await;
    fetched.versions.sort_by_key(|(_, given)| given.id);
    fetched
}

impl Control {
    /// Parsers run beside the runtime's threads, and a panic in one fails only this schema.
    async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce(&registry::Registry) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let image = self.metadata.image();
        let done = tokio::task::spawn_blocking(move || work(&image.registry)).await;
        done.unwrap_or_else(|_| Err("the parser has failed on it".to_owned()))
    }

    async fn has_version(&self, place: &Place, given: &Arc<Given>) -> Result<bool, String> {
        given
            .check(self.schema_limits)
            .map_err(|refused| refused.message)?;
        let (place, given) = (place.clone(), given.clone());
        self.compute(move |local| is_present(local, &place, &given))
            .await
    }

    pub(super) async fn check_schemas(&self, source: &Registry) -> Vec<LinkFinding> {
        let fetching = async {
            let listing = source.list().await?;
            let fetched = fetch_new(source, &listing, &Compared::new()).await;
            Ok::<_, String>((fetched.versions, fetched.is_complete?, listing.findings))
        };
        let (fetched, is_complete, mut findings) = match timeout(CHECK_TIMEOUT, fetching).await {
            Ok(Ok(found)) => found,
            Ok(Err(why)) => return not_copied(&why),
            Err(_) => {
                let message = format!(
                    "No schema is checked, because reading the source's registry takes more than {CHECK_TIMEOUT:?}."
                );
                (
                    Vec::new(),
                    true,
                    vec![warning(Reason::SchemasNotChecked, "", message)],
                )
            }
        };
        for (place, given) in fetched {
            findings.extend(
                self.has_version(&place, &given)
                    .await
                    .err()
                    .map(|why| conflict(&place, &why)),
            );
        }
        findings.extend((!is_complete).then(|| {
            warning(
                Reason::SchemasNotChecked,
                "",
                "Only the first 64 MiB of schemas are checked.",
            )
        }));
        let message = "This cluster's registry takes no new schema from clients until every topic of the link is promoted.";
        findings.push(warning(Reason::ImportMode, "", message));
        findings
    }

    /// A finding is blocking if the copy is not complete.
    pub(super) async fn copy_schemas(&self, session: &Session, watch: &Watch) -> Vec<LinkFinding> {
        let Some(url) = &session.spec.registry else {
            return Vec::new();
        };
        let mut compared = watch.schemas.lock().await;
        let copied = Box::pin(self.follow_registry(session, watch, url, &mut compared)).await;
        copied.unwrap_or_else(|why| not_copied(&why))
    }

    async fn follow_registry(
        &self,
        session: &Session,
        watch: &Watch,
        url: &str,
        compared: &mut Compared,
    ) -> Result<Vec<LinkFinding>, String> {
        let (_, link) = self.link(&session.name).ok_or("the link is deleted")?;
        let credentials = self.outbound.link_credentials(&session.name, &link).await;
        let source = Registry::new(
            &self.outbound,
            url,
            &credentials.map_err(|error| error.to_string())?,
            watch.registry_pace.clone(),
        )?;
        let listing = source.list().await?;
        let image = self.metadata.image();
        if !is_wanted(&image) {
            return Ok(Vec::new());
        }
        if image.links.import.is_none() || image.registry.mode("") != Mode::Import {
            self.submit(link_command(link::Request::BeginImport))
                .await?;
        }
        compared.retain(|(subject, number), id| {
            image
                .registry
                .version(subject, *number)
                .is_some_and(|of| of.id == *id)
        });
        let fetched = fetch_new(&source, &listing, compared).await;
        let mut findings = self.import_all(fetched.versions, compared).await;
        // A failure replaces the conflicts, because a schema's reference may be among the missing versions.
        if !fetched.is_complete? {
            findings.extend(not_copied("the next pass copies the rest"));
        }
        for (subject, number) in to_delete(&self.metadata.image().registry, &listing, compared) {
            let request = Request::Delete {
                subject: subject.to_string(),
                version: Some(number),
                is_permanent: false,
            };
            if let Err(why) = self.submit(Command::Registry(request)).await {
                findings.push(warning(Reason::SchemaNotDeleted, &subject, format!("Version {number} of '{subject}' is deleted at the source and stays here: {why}.")));
            }
        }
        // The source may use the number of a permanently deleted version again.
        compared.retain(|(subject, number), _| {
            listing
                .subjects
                .get(subject)
                .is_some_and(|of| of.all.contains(number))
        });
        for (scope, config) in to_configure(&self.metadata.image().registry, &listing) {
            let request = Request::Configure {
                scope: scope.clone(),
                config,
            };
            if let Err(why) = self.submit(Command::Registry(request)).await {
                findings.push(warning(
                    Reason::SchemaConfigLeftOut,
                    &scope,
                    format!("A config of the registry is not copied: {why}."),
                ));
            }
        }
        findings.extend(listing.findings);
        Ok(findings)
    }

    /// Repeats the failed ones while others succeed, because they may refer to those.
    async fn import_all(
        &self,
        mut waiting: Vec<(Place, Arc<Given>)>,
        compared: &mut Compared,
    ) -> Vec<LinkFinding> {
        loop {
            let (count, mut failed, mut findings) = (waiting.len(), Vec::new(), Vec::new());
            for (place, given) in waiting {
                match self.import(&place, &given).await {
                    Ok(()) => drop(compared.insert(place, given.id.unwrap_or_default())),
                    Err(why) => {
                        findings.push(conflict(&place, &why));
                        failed.push((place, given));
                    }
                }
            }
            if failed.is_empty() || failed.len() == count {
                return findings;
            }
            waiting = failed;
        }
    }

    async fn import(&self, place: &Place, given: &Arc<Given>) -> Result<(), String> {
        if self.has_version(place, given).await? {
            return Ok(());
        }
        let offer = Offer {
            subject: place.0.clone(),
            given: given.clone(),
            asks_normalized: false,
            limits: self.schema_limits,
        };
        match self
            .compute(move |local| offer.judge(local).map_err(|refused| refused.message))
            .await?
        {
            Judgement::Known(_) => Ok(()),
            Judgement::New(registration) => {
                self.submit(Command::Registry(Request::Register(registration.into())))
                    .await
            }
        }
    }

    /// Ends the mode `IMPORT` once no link needs it, whenever this broker is the controller.
    pub(super) async fn end_imports(&self) {
        let term = || async {
            let mut images = self.metadata.watch();
            let (mut known, mut has_importer) = (link::Links::default(), false);
            loop {
                let image = images.borrow_and_update().clone();
                if !broker_link::are_same_links(&known, &image.links) {
                    (known, has_importer) = (image.links.clone(), is_wanted(&image));
                }
                if !has_importer && image.links.import.is_some() {
                    self.end_import().await;
                    if self.metadata.image().links.import.is_some() {
                        tokio::time::sleep(END_IMPORT_INTERVAL).await;
                        continue;
                    }
                }
                if images.changed().await.is_err() {
                    return;
                }
            }
        };
        while self.metadata.while_controller(term()).await == TermEnd::Deposed {}
    }

    /// Gives the registry back to the clients, unless a link still copies schemas.
    pub(super) async fn end_import(&self) {
        let image = self.metadata.image();
        if image.links.import.is_some()
            && !is_wanted(&image)
            && let Err(why) = self.submit(link_command(link::Request::EndImport)).await
        {
            tracing::debug!(why, "the registry has not left the mode IMPORT yet");
        }
    }
}
