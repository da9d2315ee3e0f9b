//! `/v1/owners`: which resource manages which object. `/v1/applied`: the manifest that it last applied.

use api::admin::{AppliedManifest, Owned, OwnedKind, Owner, OwnerSwap, Ownership};
use axum::Json;
use axum::extract::State;
use machine::metadata::command::Command;
use machine::metadata::owner::{self as stored, Kind};

use super::Api;
use super::error::{Body, Failure, Params};

/// The longest name of a queue. Kubernetes' names are shorter.
const TEXT_BYTES_MAX: usize = 255;

pub(super) async fn list(State(api): State<Api>) -> Json<Vec<Ownership>> {
    let image = api.image();
    let records = image.owners.iter().map(|(object, owner)| Ownership {
        object: Owned {
            kind: match object.kind {
                Kind::Topic => OwnedKind::Topic,
                Kind::Queue => OwnedKind::Queue,
                Kind::Exchange => OwnedKind::Exchange,
                Kind::Group => OwnedKind::Group,
                Kind::User => OwnedKind::User,
                Kind::Schema => OwnedKind::Schema,
                Kind::Contract => OwnedKind::Contract,
            },
            vhost: object.vhost.clone(),
            name: object.name.clone(),
        },
        owner: shown(owner),
    });
    Json(records.collect())
}

pub(super) async fn swap(
    State(api): State<Api>,
    Body(swap): Body<OwnerSwap>,
) -> Result<Json<Option<Owner>>, Failure> {
    check(&swap)?;
    let object = key(swap.object);
    let current = || api.image().owners.get(&object).map(|owner| shown(owner));
    // A change is answered only when every serving broker has it, so this image decides whether to write.
    let known = current();
    if known != swap.owner && known == swap.expected {
        let command = Command::SwapOwner {
            object: object.clone(),
            expected: swap.expected.map(kept),
            owner: swap.owner.map(kept),
        };
        api.submit(command).await?;
    }
    Ok(Json(current()))
}

pub(super) async fn applied(
    State(api): State<Api>,
    Params(object): Params<Owned>,
) -> Result<Json<AppliedManifest>, Failure> {
    let (image, key) = (api.image(), key(object.clone()));
    let owner = image.owners.get(&key);
    let owner = owner.ok_or_else(|| Failure::not_found("owner of", &object.name))?;
    Ok(Json(AppliedManifest {
        object,
        uid: owner.uid.clone(),
        manifest: image.applied.get(&key).map(ToString::to_string),
    }))
}

/// Writes to the metadata log only if that changes something.
pub(super) async fn put_applied(
    State(api): State<Api>,
    Body(applied): Body<AppliedManifest>,
) -> Result<Json<bool>, Failure> {
    let asked = applied.manifest.as_deref();
    asked.map(check_manifest).transpose()?;
    let (image, object) = (api.image(), key(applied.object));
    let owner = image.owners.get(&object);
    if owner.is_none_or(|owner| owner.uid != applied.uid) {
        return Ok(Json(false));
    }
    let fitting = asked.filter(|text| image.applied.has_room(&object, text));
    let holds = |text: Option<&str>| api.image().applied.get(&object).map(|held| &**held) == text;
    if !holds(fitting) {
        let command = Command::SetApplied {
            object: object.clone(),
            uid: applied.uid,
            manifest: fitting.map(Into::into),
        };
        api.submit(command).await?;
    }
    Ok(Json(holds(asked)))
}

fn check_manifest(text: &str) -> Result<(), Failure> {
    let max = AppliedManifest::BYTES_MAX;
    let fault = if text.len() > max {
        format!("the manifest has more than {max} bytes")
    } else if let Err(error) = serde_json::from_str::<serde_json::Map<_, _>>(text) {
        format!("the manifest is not a JSON object: {error}")
    } else {
        return Ok(());
    };
    Err(Failure::invalid("manifest", fault))
}

fn key(object: Owned) -> stored::Owned {
    stored::Owned {
        kind: match object.kind {
            OwnedKind::Topic => Kind::Topic,
            OwnedKind::Queue => Kind::Queue,
            OwnedKind::Exchange => Kind::Exchange,
            OwnedKind::Group => Kind::Group,
            OwnedKind::User => Kind::User,
            OwnedKind::Schema => Kind::Schema,
            OwnedKind::Contract => Kind::Contract,
        },
        vhost: object.vhost,
        name: object.name,
    }
}

fn check(swap: &OwnerSwap) -> Result<(), Failure> {
    let owner = swap
        .owner
        .iter()
        .flat_map(|o| [&o.installation, &o.namespace, &o.name, &o.uid]);
    let fields = [
        ("object", &swap.object.vhost),
        ("object", &swap.object.name),
    ];
    let mut fields = fields.into_iter().chain(owner.map(|text| ("owner", text)));
    match fields.find(|(_, text)| text.len() > TEXT_BYTES_MAX) {
        Some((field, _)) => Err(Failure::invalid(
            field,
            format!("a name has more than {TEXT_BYTES_MAX} bytes"),
        )),
        None => Ok(()),
    }
}

fn kept(owner: Owner) -> Box<stored::Owner> {
    Box::new(stored::Owner {
        installation: owner.installation,
        namespace: owner.namespace,
        name: owner.name,
        uid: owner.uid,
        created: owner.created,
    })
}

fn shown(owner: &stored::Owner) -> Owner {
    Owner {
        installation: owner.installation.clone(),
        namespace: owner.namespace.clone(),
        name: owner.name.clone(),
        uid: owner.uid.clone(),
        created: owner.created,
    }
}
