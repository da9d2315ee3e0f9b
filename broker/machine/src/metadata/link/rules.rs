//! The requests about a link itself.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::super::command::{Refusal, Reply};
use super::super::image::Image;
use super::{Definition, Kind, Link, Phase, Request, import, mirrors, producers};
use crate::access::acl::Acl;

const LINKS_MAX: usize = 100;
/// As the name of a Kubernetes resource.
const NAME_BYTES_MAX: usize = 253;
const SPEC_BYTES_MAX: usize = 64 << 10;
/// It has room for a bundle of all public CAs.
const SEALED_BYTES_MAX: usize = 512 << 10;
const SOURCE_ID_BYTES_MAX: usize = 1 << 10;
const RELEASED_GROUPS_MAX: usize = 100_000;
const COPIED_ACLS_MAX: usize = 200_000;
const VHOSTS_MAX: usize = 10_000;

pub(in crate::metadata) fn carry_out(
    image: &mut Image,
    request: Request,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    match request {
        Request::Put {
            name,
            definition,
            random,
        } => return put(image, name, definition, random),
        Request::CreateMirror(new) => return mirrors::create(image, *new),
        Request::Delete { name } => delete(image, &name)?,
        Request::SetPaused { name, is_paused } => {
            let link = image.links.by_name.get_mut(&name);
            Arc::make_mut(link.ok_or_else(|| missing(&name))?).is_paused = is_paused;
        }
        Request::PinSource { link, source_id } => change(image, link, |of| pin(of, source_id))?,
        Request::RepinSource { link, source_id } => change(image, link, |of| repin(of, source_id))?,
        Request::GrowMirror { topic, partitions } => mirrors::grow(image, topic, partitions)?,
        Request::Move(moves) => super::phases::move_all(image, moves)?,
        Request::MoveVhosts { link, vhosts } => change(image, link, |of| move_vhosts(of, vhosts))?,
        Request::NoteEpochs(notes) => {
            for note in notes {
                mirrors::note_epoch(image, note);
            }
        }
        Request::NoteMissedTombstones { topic } => {
            let mirror = image.links.mirrors.get_mut(&topic);
            Arc::make_mut(mirror.ok_or(Refusal::UnknownTopic)?).has_missed_tombstones = true;
        }
        Request::ReleaseGroups { link, groups } => change(image, link, |of| release(of, groups))?,
        Request::NoteAcls {
            link,
            added,
            removed,
        } => change(image, link, |of| note_acls(of, added, &removed))?,
        Request::NoteProgress {
            link,
            copied_up_to_ms,
        } => change(image, link, |of| {
            of.copied_up_to_ms = of.copied_up_to_ms.max(Some(copied_up_to_ms));
            Ok(())
        })?,
        Request::BeginImport => import::begin(image, now_ms),
        Request::EndImport => import::end(image, now_ms),
        Request::NoteReread { topic, reread } => match reread.groups.is_empty() {
            true => drop(image.links.rereads.remove(&topic)),
            false => drop(image.links.rereads.insert(topic, reread)),
        },
    }
    Ok(Reply::Done)
}

/// # Errors
/// The rule for the name of a link.
pub fn check_name(name: &str) -> Result<(), Refusal> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    let begins_well = name.starts_with(|first: char| first.is_ascii_alphanumeric());
    if begins_well && name.len() <= NAME_BYTES_MAX && name.bytes().all(is_legal) {
        return Ok(());
    }
    Err(Refusal::InvalidArgument(format!(
        "the name of a link has 1 to {NAME_BYTES_MAX} letters, digits, '.', '_' and '-', and begins with a letter or a digit"
    )))
}

fn put(
    image: &mut Image,
    name: Arc<str>,
    definition: Definition,
    random: u64,
) -> Result<Reply, Refusal> {
    check_name(&name)?;
    check_sizes(&definition)?;
    let has_mirrors = image.links.mirrors_of(&name).next().is_some();
    let kind = definition.kind;
    let link = match image.links.by_name.get(&name) {
        Some(before) => altered(before, definition, has_mirrors)?,
        None => created(image, definition, has_mirrors)?,
    };
    if kind == Kind::Kafka && image.links.own_producers_from.is_none() {
        producers::move_ids(image, random);
    }
    let created = image.links.by_name.insert(name, Arc::new(link)).is_none();
    Ok(Reply::Declared { created })
}

fn check_sizes(definition: &Definition) -> Result<(), Refusal> {
    let sealed = definition.credentials.as_ref();
    if definition.spec.len() > SPEC_BYTES_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "the spec of a link has at most {SPEC_BYTES_MAX} bytes; select names by patterns"
        )));
    }
    if sealed.is_some_and(|sealed| sealed.text.len() > SEALED_BYTES_MAX) {
        return Err(Refusal::InvalidArgument(format!(
            "the encrypted credentials of a link have at most {SEALED_BYTES_MAX} bytes; keep only the source's CA in ca.crt"
        )));
    }
    Ok(())
}

fn created(image: &Image, definition: Definition, has_mirrors: bool) -> Result<Link, Refusal> {
    if image.links.by_name.len() >= LINKS_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "the cluster has {LINKS_MAX} links, which is its limit"
        )));
    }
    if has_mirrors && definition.kind != Kind::Kafka {
        return Err(Refusal::Inequivalent(
            "a deleted Kafka link of this name has left mirrors; fail them over, or choose another name".to_owned(),
        ));
    }
    Ok(Link {
        id: image.revision(),
        definition,
        is_paused: false,
        is_finished: false,
        source_id: None,
        released_groups: OrdSet::new(),
        copied_acls: OrdSet::new(),
        vhosts: OrdMap::new(),
        copied_up_to_ms: None,
    })
}

fn altered(before: &Link, definition: Definition, has_mirrors: bool) -> Result<Link, Refusal> {
    if before.definition.kind != definition.kind {
        return Err(Refusal::Inequivalent(
            "a link cannot change between Kafka and RabbitMQ; delete it, or choose another name"
                .to_owned(),
        ));
    }
    let mut link = Link {
        definition,
        ..before.clone()
    };
    link.is_finished &= link.definition.spec == before.definition.spec;
    // The pin stays. Schemas, ACLs and moved messages depend on the source without any mirror.
    if !has_mirrors && link.definition.spec != before.definition.spec {
        link.copied_up_to_ms = None;
    }
    Ok(link)
}

fn delete(image: &mut Image, name: &str) -> Result<(), Refusal> {
    let removed = image.links.by_name.remove(name);
    removed.ok_or_else(|| missing(name))?;
    super::phases::end_promotions(&mut image.links, name);
    Ok(())
}

/// Changes the link with this id, unless `edit` refuses.
fn change(
    image: &mut Image,
    id: u64,
    edit: impl FnOnce(&mut Link) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let (name, link) = find(image, id)?;
    let (name, mut link) = (Arc::clone(name), Link::clone(link));
    edit(&mut link)?;
    image.links.by_name.insert(name, Arc::new(link));
    Ok(())
}

pub(super) fn find(image: &Image, id: u64) -> Result<(&Arc<str>, &Arc<Link>), Refusal> {
    let found = image.links.by_id(id);
    found.ok_or_else(|| Refusal::InUse("the link was deleted meanwhile".to_owned()))
}

fn missing(name: &str) -> Refusal {
    Refusal::NotFound(name.into())
}

fn pin(link: &mut Link, source_id: Arc<str>) -> Result<(), Refusal> {
    check_source_id(&source_id)?;
    match &link.source_id {
        Some(pinned) if *pinned != source_id => Err(Refusal::Inequivalent(format!(
            "the link follows the cluster '{pinned}', and its address now leads to '{source_id}'"
        ))),
        _ => {
            link.source_id = Some(source_id);
            Ok(())
        }
    }
}

fn repin(link: &mut Link, source_id: Arc<str>) -> Result<(), Refusal> {
    if link.definition.kind != Kind::Rabbit {
        return Err(Refusal::InvalidArgument(
            "a Kafka link keeps its source; delete the link and create it again".to_owned(),
        ));
    }
    (link.source_id, link.copied_up_to_ms) = (None, None);
    pin(link, source_id)
}

fn check_source_id(source_id: &str) -> Result<(), Refusal> {
    if source_id.len() > SOURCE_ID_BYTES_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "the source's cluster id has more than {SOURCE_ID_BYTES_MAX} bytes"
        )));
    }
    Ok(())
}

/// A virtual host has no log that could diverge, so its only rule is that a promotion is final.
fn move_vhosts(link: &mut Link, vhosts: Vec<(Arc<str>, Phase)>) -> Result<(), Refusal> {
    if link.definition.kind != Kind::Rabbit {
        return Err(Refusal::InvalidArgument(
            "only a RabbitMQ link has virtual hosts".to_owned(),
        ));
    }
    for (vhost, to) in vhosts {
        let is_promoted = link.vhosts.get(&vhost).is_some_and(Phase::is_promoted);
        match to {
            Phase::Promoted { .. } if is_promoted => {}
            _ if is_promoted => {
                return Err(Refusal::InUse(format!(
                    "the virtual host '{vhost}' is promoted; only a new link can follow it again"
                )));
            }
            Phase::Following => drop(link.vhosts.remove(&vhost)),
            to => drop(link.vhosts.insert(vhost, super::phases::bounded(to))),
        }
    }
    if link.vhosts.len() > VHOSTS_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "a link has at most {VHOSTS_MAX} virtual hosts; divide them among several links"
        )));
    }
    Ok(())
}

fn note_acls(link: &mut Link, added: Vec<Acl>, removed: &[Acl]) -> Result<(), Refusal> {
    for acl in removed {
        link.copied_acls.remove(acl);
    }
    link.copied_acls.extend(added);
    if link.copied_acls.len() > COPIED_ACLS_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "a link copies at most {COPIED_ACLS_MAX} ACLs; create them here, and set acls to false"
        )));
    }
    Ok(())
}

fn release(link: &mut Link, groups: Vec<Arc<str>>) -> Result<(), Refusal> {
    link.released_groups.extend(groups);
    if link.released_groups.len() > RELEASED_GROUPS_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "a link moves at most {RELEASED_GROUPS_MAX} groups; select fewer in its spec"
        )));
    }
    Ok(())
}
