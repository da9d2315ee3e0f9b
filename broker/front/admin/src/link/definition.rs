//! Checks the request for a link, and chooses between its credentials and the stored ones.

use api::admin::{ErrorBody, LinkCredentials, LinkRequest, LinkSpec, MirrorWrites};
use broker_outbound::{link_addresses, link_spec};
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link::{self, Definition, Kind, Link, Request, Sealed};

use super::LinkParts;
use crate::error::Failure;

/// The rules that links of both kinds share. `millrace check` applies them too.
///
/// # Errors
/// The name or the spec is invalid. The error is the admin API's answer.
pub fn check_link_spec(name: &str, spec: &LinkSpec) -> Result<Kind, ErrorBody> {
    link::check_name(name).map_err(|refusal| Failure::invalid("name", refusal.to_string()))?;
    // A spec is shown, exported and backed up.
    if link_addresses(spec).iter().any(|text| text.contains('@')) {
        let message = "an address must have no user and no password; put them into the Secret";
        return Err(Failure::invalid("spec", message).into());
    }
    match (&spec.kafka, &spec.rabbitmq) {
        (Some(_), None) => Ok(Kind::Kafka),
        (None, Some(_)) => Ok(Kind::Rabbit),
        _ => Err(Failure::invalid("spec", "give exactly one of kafka and rabbitmq").into()),
    }
}

/// The definition to store. It equals the stored one if the request changes nothing.
pub(super) async fn stored(
    links: &LinkParts,
    image: &Image,
    name: &str,
    LinkRequest { spec, credentials }: LinkRequest,
) -> Result<Definition, Failure> {
    let kind = check_link_spec(name, &spec).map_err(Failure)?;
    // Every request of a link needs the same level. A key must not be made below it.
    image.admits(&Command::Link(Request::Move(Vec::new())))?;
    let validate = |credentials: Option<&LinkCredentials>| {
        let checked = links.of(kind).validate(&spec, credentials);
        checked.map_err(|invalid| Failure::invalid("spec", invalid.0))
    };
    let known = image.links.by_name.get(name).map(|known| &**known);
    let sealed = match credentials {
        Some(given) => {
            validate(Some(&given))?;
            seal(links, name, &spec, known, &given).await?
        }
        None => match kept(known, &spec)? {
            Some(known) => {
                let opened = links.outbound.link_credentials(name, known).await;
                validate(opened.ok().as_ref())?;
                known.definition.credentials.clone()
            }
            None => validate(Some(&LinkCredentials::new())).map(|()| None)?,
        },
    };
    Ok(Definition {
        kind,
        // Strings, lists and flags: this cannot fail.
        spec: serde_json::to_string(&spec).unwrap_or_default().into(),
        credentials: sealed,
        forwards_writes: spec
            .kafka
            .is_some_and(|of| of.writes == MirrorWrites::Forward),
    })
}

/// The kind and the credentials with which a check logs in.
pub(super) async fn to_check(
    links: &LinkParts,
    image: &Image,
    name: &str,
    request: &LinkRequest,
) -> Result<(Kind, LinkCredentials), Failure> {
    let kind = check_link_spec(name, &request.spec).map_err(Failure)?;
    let known = image.links.by_name.get(name).map(|known| &**known);
    let credentials = match &request.credentials {
        Some(given) => given.clone(),
        None => match kept(known, &request.spec)? {
            Some(known) => links.outbound.link_credentials(name, known).await?,
            None => LinkCredentials::new(),
        },
    };
    let checked = links.of(kind).validate(&request.spec, Some(&credentials));
    checked.map_err(|invalid| Failure::invalid("spec", invalid.0))?;
    Ok((kind, credentials))
}

/// The link whose credentials a request without any keeps. They never go to an address that they were not given for.
fn kept<'a>(known: Option<&'a Link>, spec: &LinkSpec) -> Result<Option<&'a Link>, Failure> {
    match known.filter(|known| known.definition.credentials.is_some()) {
        Some(known) if !has_addresses_of(known, spec) => Err(Failure::invalid(
            "credentials",
            "the link has credentials for other addresses; give the credentials for the new ones",
        )),
        known => Ok(known),
    }
}

/// Each seal has a new nonce, so equal credentials keep their stored text.
async fn seal(
    links: &LinkParts,
    name: &str,
    spec: &LinkSpec,
    known: Option<&Link>,
    given: &LinkCredentials,
) -> Result<Option<Sealed>, Failure> {
    if let Some(known) = known
        && has_addresses_of(known, spec)
        && let Ok(opened) = links.outbound.link_credentials(name, known).await
        && opened == *given
    {
        return Ok(known.definition.credentials.clone());
    }
    Ok(links.outbound.seal_link(name, spec, given).await?)
}

fn has_addresses_of(link: &Link, spec: &LinkSpec) -> bool {
    link_spec(link).is_some_and(|own| link_addresses(&own) == link_addresses(spec))
}
